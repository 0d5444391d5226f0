using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric ip history ADDRESS</c></summary>
internal static class IpCommand
{
    public static Command Make(CommonOptions common, Action<Command, string[]> example)
    {
        var question = new PastQuestion(common);
        var asked = new Argument<string>("address") { HelpName = "ADDRESS", Description = "An address of this node's pod CIDRs" };
        var history = new Command("history", "Lists the pods that have had one of this node's addresses, when, and why each released it.") { asked };
        question.AddTo(history, hasMoment: false);
        history.SetAction(async (parsed, cancellationToken) =>
        {
            var address = Address(parsed.GetValue(asked)!);
            await question.AnswerAsync(parsed,
                async (journal, moment) => new AddressHeld(
                    address, await new AddressHistory(journal).OfAsync(address, cancellationToken), PastAnswers.AsOf(journal, moment)),
                () => DiagnosticsJson.Default.AddressHeld, Write, cancellationToken, Subject.Of(parsed.GetValue(asked)!));
            return ExitCode.Ok;
        });
        example(history, ["fabric ip history 10.244.1.3"]);
        return new Command("ip", "Shows the history of an address.") { history };
    }

    /// <exception cref="CommandException">The text is no address.</exception>
    public static IpAddress Address(string text) => IpAddress.TryParse(text, null, out var address)
        ? address
        : throw new CommandException(ExitCode.Usage, $"'{text}' is not an IPv4 or IPv6 address");

    private static void Write(AddressHeld a, TextWriter output, DateTimeOffset now)
    {
        if (a.Holders.IsEmpty)
            output.Write($"no pod of this node held {a.Address} as far as the journal reaches; fabric explain ip {a.Address} says what it is\n");
        else
            new CauseView(output, now).Write(a);
    }
}
