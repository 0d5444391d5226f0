using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric addresses</c></summary>
internal static class AddressesCommand
{
    public static Command Make(CommonOptions common) => new StateCommand<AddressesAnswer>(common, AdminPaths.Addresses, () => AdminJson.Default.AddressesAnswer,
            (past, _, cancellationToken) => past.AddressesAsync(cancellationToken),
            (answer, parsed, output) => AddressesView.Write(answer, parsed.GetValue(common.Verbose), output))
        .Make("addresses", "Lists the LoadBalancer IPs and egress IPs, each with its owner and its announcing node.");
}
