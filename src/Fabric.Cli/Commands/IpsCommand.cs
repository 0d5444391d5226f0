using System.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric ips</c>: lists the address pools, from the agent or, for a past time, from the journal.</summary>
internal static class IpsCommand
{
    public static Command Create(CommonOptions common) => new StateCommand<IpsResult>(common, AdminPaths.Ips, () => AdminJson.Default.IpsResult,
            (past, _, cancellationToken) => past.GetIpsAsync(cancellationToken),
            (result, _, output) => Tables.WriteIps(result, output))
        .Create("ips", "Lists this node's address pools and the pod that holds each address.");
}
