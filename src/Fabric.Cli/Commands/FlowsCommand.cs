using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric flows</c>: lists the OpenFlow rules, from the agent or, for a past time, from the journal.</summary>
internal static class FlowsCommand
{
    public static Command Create(CommonOptions common) => new StateCommand<FlowsResult>(common, AdminPaths.Flows, () => AdminJson.Default.FlowsResult,
            (past, _, cancellationToken) => past.GetFlowsAsync(cancellationToken),
            (result, _, output) => Tables.WriteFlows(result, output))
        {
            CommentPrefix = "# ",
        }
        .Create("flows", "Lists the flows on the bridge and why each is there. ovs-ofctl add-flows accepts the output.");
}
