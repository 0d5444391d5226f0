using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric mesh [--network NAME]</c>: lists the tunnels, from the agent or, for a past time, from the journal.</summary>
internal static class MeshCommand
{
    public static Command Make(CommonOptions common)
    {
        var network = new Option<string?>("--network") { Description = "Show this virtual network, not the default one", HelpName = "NAME" };
        return new StateCommand<MeshAnswer>(common, AdminPaths.Mesh, () => AdminJson.Default.MeshAnswer,
                (past, parsed, cancellationToken) => past.MeshAsync(parsed.GetValue(network), cancellationToken),
                (answer, _, output) => Tables.Mesh(answer, output))
            {
                Query = parsed => parsed.GetValue(network) is { } name ? $"?network={Uri.EscapeDataString(name)}" : "",
            }
            .Make("mesh", "Lists the tunnels to other nodes and the pod CIDRs behind them.", network);
    }
}
