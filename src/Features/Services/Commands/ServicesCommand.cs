using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.Services;

/// <summary><c>fabric services [SERVICE]</c></summary>
internal static class ServicesCommand
{
    public static Command Create(CommonOptions common)
    {
        var filter = new NameArgument("SERVICE", "Show only this Service", NameKinds.Service | NameKinds.Address);
        return new StateCommand<ServicesResult>(common, ServicesFeature.Path, () => ServiceResultJson.Default.ServicesResult,
            (past, _, cancellationToken) => past.ServicesAsync(cancellationToken),
            (result, parsed, output) => ServiceView.Write(result, parsed.GetValue(filter), parsed.GetValue(common.Verbose), output))
        {
            Filter = new StateFilter<ServicesResult>(filter, ServiceView.Select, (result, scope) => ServiceView.Where(result, scope.Owns),
                result => result is { Frontends: [], Faults: [] }),
        }.Create("services", "Lists the Services that this node serves, and their endpoints.");
    }
}
