using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric ports</c>: lists the pods' interfaces, from the agent or, for a past time, from the journal.</summary>
internal static class PortsCommand
{
    public static Command Create(CommonOptions common) => new StateCommand<PortsResult>(common, AdminPaths.Ports, () => AdminJson.Default.PortsResult,
            (past, _, cancellationToken) => past.GetPortsAsync(cancellationToken),
            (result, parsed, output) => Tables.WritePorts(result, parsed.GetValue(common.Verbose), output))
        {
            Filter = new StateFilter<PortsResult>(new NameArgument("NAME", "Show only the interfaces of", NameKinds.Pods | NameKinds.Address),
                (result, selection) => Where(result, port => IsSelected(port, selection)),
                (result, scope) => Where(result, port => port.Pod?.Namespace == scope.Namespace), result => result.Ports.IsEmpty)
            {
                EmptyOnAllNodes = "no matching pod is attached",
            },
        }
        .Create("ports", "Lists this node's pod interfaces. -n and -A show all nodes.");

    private static bool IsSelected(PortEntry port, NameSelection selection) =>
        selection.MatchesPod(port.Pod?.ToString()) || port.Addresses.Any(prefix => prefix.Address == selection.Name?.Address);

    private static PortsResult Where(PortsResult result, Func<PortEntry, bool> isWanted) => result with { Ports = [.. result.Ports.Where(isWanted)] };
}
