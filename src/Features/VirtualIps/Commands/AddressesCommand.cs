using System.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.VirtualIps;

/// <summary><c>fabric addresses</c></summary>
internal static class AddressesCommand
{
    public static Command Make(CommonOptions common) =>
        new StateCommand<AddressesAnswer>(common, VirtualIpPaths.Addresses, () => VirtualIpAnswerJson.Default.AddressesAnswer,
            (past, _, cancellationToken) => past.AddressesAsync(cancellationToken),
            (answer, parsed, output) => AddressesView.Write(answer, parsed.GetValue(common.Verbose), output))
        .Make("addresses", "Lists the LoadBalancer IPs and the other virtual IPs, each with its owner and its announcing node.");
}
