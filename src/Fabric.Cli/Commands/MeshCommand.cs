using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric mesh [--network NAME]</c>: lists the tunnels, from the agent or, for a past time, from the journal.</summary>
internal static class MeshCommand
{
    public static Command Create(CommonOptions common)
    {
        var network = new Option<string?>("--network") { Description = "Show this virtual network, not the default one", HelpName = "NAME" };
        return new StateCommand<MeshResult>(common, AdminPaths.Mesh, () => AdminJson.Default.MeshResult,
                (past, parsed, cancellationToken) => past.GetMeshAsync(parsed.GetValue(network), cancellationToken),
                (result, _, output) => Tables.WriteMesh(result, output))
            {
                QueryString = parsed => parsed.GetValue(network) is { } name ? $"?network={Uri.EscapeDataString(name)}" : "",
            }
            .Create("mesh", "Lists the tunnels to other nodes and the pod CIDRs behind them.", network);
    }
}
