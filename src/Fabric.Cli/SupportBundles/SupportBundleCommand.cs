using System.Collections.Immutable;
using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;

namespace Fabric.Cli;

/// <param name="Missing">What could not be collected, each with the reason.</param>
internal sealed record SupportBundleResult(string Bundle, long SizeBytes, int Nodes, bool IsRedacted, ImmutableArray<string> Missing);

/// <summary><c>fabric support-bundle</c></summary>
internal sealed class SupportBundleCommand(CommonOptions common, Kubectl kubectl)
{
    public const string Name = "support-bundle";

    private const string StandardOutput = "-";

    private readonly HistoryOptions _history = new();
    private readonly SwitchOptions _switch = new();

    private readonly Argument<string?> _file = new("BUNDLE")
    {
        Description = "The file to write; - is standard output. Default: fabric-support-TIME.tar.gz", Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string> _since =
        new("--since") { Description = "Collect events and logs from this time on", HelpName = "WHEN", DefaultValueFactory = _ => "1d" };

    private readonly Option<string?> _nodes = new("--nodes") { Description = "Collect from these nodes only", HelpName = "NAME[,…]" };

    private readonly Option<bool> _local = new("--local") { Description = "Collect from this machine only, without kubectl" };

    private readonly Option<bool> _redact = new("--redact")
    {
        Description = "Replace names and addresses in all files with pseudonyms; --redact=false keeps them", DefaultValueFactory = _ => true,
    };

    private readonly Option<string?> _key =
        new("--redact-key") { Description = "Bundles with the same key have the same replacements. Keep the key secret", HelpName = "TEXT" };

    public Command Create()
    {
        var command = new Command(Name,
            """
            Writes one file with the cluster's objects, and the logs, journals, flows, routes and rules of all nodes. fabric ui --journal opens it.

            It runs on your machine, and takes kubectl's connection options such as --context. Exit code 3: the file lacks a node.
            """)
        {
            _file, _since, _nodes, _redact, _key, _local, _history.Journals, _switch.Database, _switch.RunDirectory,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var now = DateTimeOffset.UtcNow;
        var since = HistoryOptions.ParseBound(parsed.GetValue(_since), _since.Name, now)!.Time
            ?? throw new CommandException(ExitCode.Usage, $"--since {parsed.GetValue(_since)} is the number of an event in one journal: give a time");
        var file = parsed.GetValue(_file) ?? $"fabric-support-{now:yyyyMMdd'T'HHmmss'Z'}.tar.gz";
        if (file != StandardOutput && (Path.Exists(file) || !Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(file)))))
            throw new CommandException(ExitCode.Usage, $"{file} already exists, or its folder does not: name another file");
        if (!parsed.GetValue(_redact) && parsed.GetValue(_key) is not null)
            throw new CommandException(ExitCode.Usage, "--redact-key has no effect with --redact=false: omit one of them");
        using var bundle = new SupportBundle();
        var isComplete = true;
        if (parsed.GetValue(_local))
        {
            var collector = new NodeCollector(await _history.FindOneAsync(parsed, cancellationToken), parsed.GetValue(common.AdminSocket)!,
                parsed.GetValue(_switch.Database)!, parsed.GetValue(_switch.RunDirectory)!);
            await collector.CollectAsync(bundle, since, cancellationToken);
        }
        else
        {
            isComplete = await new ClusterCollector(kubectl, bundle, since, cancellationToken).CollectAsync(common.GetNodeNames(parsed, _nodes));
        }
        var redaction = parsed.GetValue(_redact) ? Redaction.WithKey(parsed.GetValue(_key)) : null;
        bundle.WriteMissing();
        if (redaction is not null)
            await new BundleRedactor(bundle, redaction).RunAsync(cancellationToken);
        if (file == StandardOutput)
        {
            await using var output = Console.OpenStandardOutput();
            await bundle.PackAsync(output, cancellationToken);
        }
        else
        {
            await bundle.SaveAsync(file, cancellationToken);
            var result = new SupportBundleResult(file, new FileInfo(file).Length, bundle.NodeFolders.Length, redaction is not null, bundle.Missing);
            await ResultPrinter.WriteAsync(common, parsed, result, () => DiagnosticsJson.Default.SupportBundleResult, Write);
        }
        return isComplete ? ExitCode.Ok : ExitCode.Unreachable;
    }

    private static void Write(SupportBundleResult result, TextOutput output)
    {
        foreach (var missing in result.Missing)
            output.Write($"missing: {missing}\n");
        output.Write(
            $"{result.Bundle}: {result.Nodes} {(result.Nodes == 1 ? "node" : "nodes")}{(result.IsRedacted ? ", redacted" : ", not redacted")}, "
            + $"{Humanize.Bytes(result.SizeBytes)}\n");
        output.Write($"to open it: fabric ui --journal {result.Bundle}\n");
    }
}
