using System.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.Services;

/// <summary><c>fabric services [SERVICE]</c></summary>
internal static class ServicesCommand
{
    public static Command Make(CommonOptions common)
    {
        var of = new Argument<string?>("SERVICE")
        {
            Description = "Show only this Service: NAMESPACE/NAME, or one of its addresses",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new StateCommand<ServicesAnswer>(common, ServicesFeature.Path, () => ServiceAnswerJson.Default.ServicesAnswer,
            (past, _, cancellationToken) => past.ServicesAsync(cancellationToken),
            (answer, parsed, output) => ServiceView.Write(answer, parsed.GetValue(of), parsed.GetValue(common.Verbose), output))
        {
            Select = (parsed, answer) => parsed.GetValue(of) is { } name ? ServiceView.Select(answer, name) : answer,
        }.Make("services", "Lists the Services that this node serves, and their endpoints.");
        command.Add(of);
        return command;
    }
}
