using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric ports</c>: lists the pods' interfaces, from the agent or, for a past time, from the journal.</summary>
internal static class PortsCommand
{
    public static Command Make(CommonOptions common) => new StateCommand<PortsAnswer>(common, AdminPaths.Ports, () => AdminJson.Default.PortsAnswer,
            (past, _, cancellationToken) => past.PortsAsync(cancellationToken),
            (answer, parsed, output) => Tables.Ports(answer, parsed.GetValue(common.Verbose), output))
        .Make("ports", "Lists this node's pod interfaces.");
}
