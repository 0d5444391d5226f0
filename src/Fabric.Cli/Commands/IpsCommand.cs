using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric ips</c>: lists the address pools, from the agent or, for a past time, from the journal.</summary>
internal static class IpsCommand
{
    public static Command Make(CommonOptions common) => new StateCommand<IpsAnswer>(common, AdminPaths.Ips, () => AdminJson.Default.IpsAnswer,
            (past, _, cancellationToken) => past.IpsAsync(cancellationToken),
            (answer, _, output) => Tables.Ips(answer, output))
        .Make("ips", "Lists this node's address pools and the pod that holds each address.");
}
