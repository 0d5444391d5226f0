using Fabric.CommandLine.Commands;

namespace Fabric.Services;

internal sealed class ServiceCommands : ICommandSource
{
    public void AddTo(CommandTree tree) =>
        tree.Add(CommandGroup.State, ServicesCommand.Create(tree.Common), "fabric services", "fabric services default/kubernetes",
            "fabric services svc/db -n shop", "fabric services 10.96.0.10 --at 02:55");
}
