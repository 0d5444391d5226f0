using System.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.Services;

/// <summary><c>fabric services [SERVICE]</c></summary>
internal static class ServicesCommand
{
    public static Command Create(CommonOptions common)
    {
        var filter = new Argument<string?>("SERVICE")
        {
            Description = "Show only this Service: NAMESPACE/NAME, or one of its addresses",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new StateCommand<ServicesResult>(common, ServicesFeature.Path, () => ServiceResultJson.Default.ServicesResult,
            (past, _, cancellationToken) => past.ServicesAsync(cancellationToken),
            (result, parsed, output) => ServiceView.Write(result, parsed.GetValue(filter), parsed.GetValue(common.Verbose), output))
        {
            Select = (parsed, result) => parsed.GetValue(filter) is { } name ? ServiceView.Select(result, name) : result,
        }.Create("services", "Lists the Services that this node serves, and their endpoints.");
        command.Add(filter);
        return command;
    }
}
