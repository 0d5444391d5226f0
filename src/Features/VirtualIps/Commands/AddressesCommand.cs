using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.VirtualIps;

/// <summary><c>fabric addresses</c></summary>
internal static class AddressesCommand
{
    public static Command Create(CommonOptions common) =>
        new StateCommand<AddressesResult>(common, VirtualIpPaths.Addresses, () => VirtualIpResultJson.Default.AddressesResult,
            (past, _, cancellationToken) => past.AddressesAsync(cancellationToken),
            (result, parsed, output) => AddressesView.Write(result, parsed.GetValue(common.Verbose), output))
        {
            Filter = new StateFilter<AddressesResult>(new NameArgument("NAME", "Show only the addresses of", NameKinds.Service | NameKinds.Address),
                (result, selection) => Where(result, entry => entry.Address == selection.Name?.Address || selection.MatchesService(KeyOf(entry))),
                (result, scope) => Where(result, entry => scope.Owns(KeyOf(entry))), result => result.Addresses.IsEmpty),
        }.Create("addresses", "Lists the LoadBalancer IPs and the other virtual IPs, each with its owner and its announcing node.");

    private static string KeyOf(ClusterAddressEntry entry) => $"{entry.Owner.Namespace}/{entry.Owner.Name}";

    private static AddressesResult Where(AddressesResult result, Func<ClusterAddressEntry, bool> isWanted) =>
        result with { Addresses = [.. result.Addresses.Where(isWanted)] };
}
