using Fabric.CommandLine.Commands;

namespace Fabric.Capture;

internal sealed class CaptureCommands : ICommandSource
{
    public void AddTo(CommandTree tree)
    {
        tree.Add(CommandGroup.Connections, tree.ListFirst(new CaptureCommand(tree.Common, tree.Kubectl, TimeProvider.System).Create(), rank: 35),
            "kubectl fabric capture deploy/web svc/db -n shop", "kubectl fabric capture shop/web-0 --port 53 --payload -w dns.pcapng",
            "kubectl fabric capture deploy/web 192.0.2.9 --underlay --wireshark", "kubectl fabric capture sts/db -n shop -w - | tshark -r -");
        tree.Add(CommandGroup.Other, PlannerCommand.Create(tree.Common, TimeProvider.System));
    }
}
