using System.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.VirtualIps;

/// <summary><c>fabric addresses</c></summary>
internal static class AddressesCommand
{
    public static Command Create(CommonOptions common) =>
        new StateCommand<AddressesResult>(common, VirtualIpPaths.Addresses, () => VirtualIpResultJson.Default.AddressesResult,
            (past, _, cancellationToken) => past.AddressesAsync(cancellationToken),
            (result, parsed, output) => AddressesView.Write(result, parsed.GetValue(common.Verbose), output))
        .Create("addresses", "Lists the LoadBalancer IPs and the other virtual IPs, each with its owner and its announcing node.");
}
