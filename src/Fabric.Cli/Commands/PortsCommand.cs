using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric ports</c>: lists the pods' interfaces, from the agent or, for a past time, from the journal.</summary>
internal static class PortsCommand
{
    public static Command Create(CommonOptions common) => new StateCommand<PortsResult>(common, AdminPaths.Ports, () => AdminJson.Default.PortsResult,
            (past, _, cancellationToken) => past.GetPortsAsync(cancellationToken),
            (result, parsed, output) => Tables.WritePorts(result, parsed.GetValue(common.Verbose), output))
        .Create("ports", "Lists this node's pod interfaces.");
}
