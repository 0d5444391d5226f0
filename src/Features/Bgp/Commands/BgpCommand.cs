using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary><c>fabric bgp [ADDRESS]</c></summary>
internal static class BgpCommand
{
    private const int MaxRoutes = 50;

    public static Command Make(CommonOptions common)
    {
        var addressArgument = new NameArgument("ADDRESS", "Show only the routes to", NameKinds.Address) { Arity = ArgumentArity.ZeroOrOne };
        var command = new StateCommand<BgpResult>(common, BgpFeature.Path, () => BgpResultJson.Default.BgpResult,
            (past, _, _) => Task.FromResult(BgpResults.Of(past.Snapshot, [])),
            (result, parsed, output) => Write(result, parsed.GetValue(common.Verbose), output))
        {
            Select = (parsed, result) =>
                parsed.GetValue(addressArgument) is { } text ? FilterByAddress(result, addressArgument.Syntax.Parse(text, "").Address!.Value) : result,
        }.Create("bgp", "Lists this node's BGP sessions, and the routes that it advertises and has learned.");
        command.Add(addressArgument);
        return command;
    }

    private static BgpResult FilterByAddress(BgpResult result, IpAddress address) => result with
    {
        Routes = [.. result.Routes.Where(route => route.Prefix.Contains(address))],
        Sessions = [.. result.Sessions.Select(session => session with { Learned = [.. session.Learned.Where(prefix => prefix.Contains(address))] })],
    };

    private static void Write(BgpResult result, bool isVerbose, TextOutput output)
    {
        var sessions = new Table("PEER", "NEIGHBOR", "AS", "STATE", "BFD", "SENT", "LEARNED", "SINCE");
        var sent = result.Routes.SelectMany(route => route.Targets).CountBy(target => target.Session).ToDictionary();
        foreach (var s in result.Sessions)
        {
            sessions.Add(s.Name, s.Neighbor, s.PeerAsn is { } asn ? $"{asn}" : "external", s.State, s.Bfd,
                $"{(s.IsEstablished ? sent.GetValueOrDefault(s.Name) : 0)}", $"{s.LearnedCount}", Humanize.Time(s.Since, result.At));
        }
        if (result.Sessions.IsEmpty)
            output.Write($"{result.Node} has no BGP sessions.\n");
        else
            sessions.Write(output);
        WriteRoutes(result, isVerbose, output);
        foreach (var session in result.Sessions.Where(s => !s.Learned.IsEmpty))
            output.Write($"\nlearned from {session.Name}: {string.Join(", ", session.Learned)}\n");
        string[] problems = [.. result.Sessions.Where(s => s.Reason is not null).Select(s => $"{s.Name} is {s.State}: {s.Reason}"), .. result.Conditions];
        if (problems.Length > 0)
        {
            foreach (var line in problems.Prepend(""))
                output.WriteLine(line);
        }
    }

    private static void WriteRoutes(BgpResult result, bool isVerbose, TextOutput output)
    {
        if (result.Routes.IsEmpty)
            return;
        var routes = new Table("PREFIX", "KIND", "OBJECT", "TO", "ATTRIBUTES");
        foreach (var route in result.Routes.Take(isVerbose ? int.MaxValue : MaxRoutes))
        {
            if (route.Targets.IsEmpty)
                routes.Add($"{route.Prefix}", $"{route.Kind}", route.Object, "kernel table", null);
            foreach (var peers in route.Targets.GroupBy(target => target.FormatAttributes(), target => target.Session))
                routes.Add($"{route.Prefix}", $"{route.Kind}", route.Object, Humanize.List(peers), peers.Key.Length > 0 ? peers.Key : null);
        }
        output.WriteLine();
        routes.Write(output);
        if (!isVerbose && result.Routes.Length > MaxRoutes)
            output.Write($"and {result.Routes.Length - MaxRoutes} more; --verbose shows all\n");
    }
}
