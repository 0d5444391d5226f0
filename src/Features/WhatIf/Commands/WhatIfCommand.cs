using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Manifests;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.WhatIf;

/// <summary>What <c>kubectl fabric what-if</c> has read on the user's machine, for the command that it runs in the cluster.</summary>
public sealed record WhatIfInput(ProposedChange Change, ImmutableArray<Acceptance> Accepted);

/// <summary><c>fabric what-if -f FILE --base FILE</c></summary>
internal sealed class WhatIfCommand(CommonOptions common)
{
    public const string Name = "what-if";

    private const string Markdown = "markdown", Json = "json";

    private readonly Option<string[]> _files = new("--filename", "-f")
    {
        Description = "A file or folder with the new manifests, as kubectl apply takes it; - is standard input", HelpName = "FILE",
    };

    private readonly Option<string[]> _base = new("--base")
    {
        Description = "A file or folder with the previous manifests, which shows what would be deleted", HelpName = "FILE",
    };

    private readonly Option<string[]> _deleted = new("--delete") { Description = "An object that would be deleted", HelpName = "KIND/NAME" };

    private readonly Option<string[]> _drained = new("--drain") { Description = "A node that would be drained", HelpName = "NODE" };

    private readonly Option<bool> _enforce = new("--enforce") { Description = "Evaluate the files' policies as enforced, even in audit mode" };

    private readonly Option<bool> _validate = new("--validate")
    {
        Description = "With false, ignore unknown fields, such as those of a later Kubernetes", DefaultValueFactory = _ => true,
    };

    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Manifests);

    private readonly Option<string?> _since = new("--since")
    {
        Description = "Evaluate the connections since this time: 1d, 02:30, 2026-05-04T03:02:01Z. The default is 7d", HelpName = "WHEN",
    };

    private readonly Option<string?> _accept = new("--accept") { Description = "A file of findings that don't affect the exit code", HelpName = "FILE" };

    private readonly Option<string?> _failOn = new("--fail-on")
    {
        Description = $"Exit with {ExitCode.WouldBlock} for these findings too", HelpName = "source,opened",
    };

    private readonly Option<string> _output = new("--output", "-o")
    {
        Description = "The output format. markdown is for a pull request's comment", HelpName = "table|json|markdown", DefaultValueFactory = _ => "table",
    };

    private readonly Option<bool> _recursive = new("--recursive", "-R") { Description = "As for kubectl. Subfolders are always read", Hidden = true };

    private readonly Option<bool> _input = new("--input") { Description = $"Read a {nameof(WhatIfInput)} from standard input", Hidden = true };

    public static string[] Examples { get; } =
    [
        "fabric what-if -f new/ --base old/",
        "helm template shop ./chart -n shop | fabric what-if -n shop -f - --base <(helm get manifest shop -n shop)",
        "fabric what-if --delete service/db -n shop", "fabric what-if --drain node-b", "fabric what-if -f policy.yaml --enforce",
        "fabric what-if -f new/ --base old/ --accept accepted.yaml --fail-on opened -o markdown",
    ];

    /// <summary>Reads the files of <c>kubectl fabric what-if</c> locally.</summary>
    /// <returns>The arguments and standard input for the command in the cluster; null if the arguments are invalid.</returns>
    /// <exception cref="CommandException">A file can't be read or is invalid.</exception>
    public static async Task<(string[] Arguments, byte[] Input)?> TakeFilesAsync(string[] arguments)
    {
        var common = new CommonOptions();
        var command = new WhatIfCommand(common);
        var parsed = new RootCommand { common.AdminSocket, common.Verbose, common.Node, common.AllNodes, command.Create() }.Parse(arguments);
        if (parsed.Errors.Count > 0)
            return null;
        var input = await command.ReadInputAsync(parsed, CancellationToken.None);
        // The time is resolved here, because the user's time zone is not that of the cluster.
        string[] since = command.ParseSince(parsed) is { } time ? ["--since", Rfc3339TimeConverter.Text(time)] : [];
        string[] failOn = parsed.GetValue(command._failOn) is { } effects ? ["--fail-on", effects] : [];
        string[] verbose = parsed.GetValue(common.Verbose) ? ["--verbose"] : [];
        return ([Name, "--input", "-n", input.Change.Namespace, "-o", parsed.GetValue(command._output)!, .. since, .. failOn, .. verbose],
            JsonSerializer.SerializeToUtf8Bytes(input, WhatIfJson.Default.WhatIfInput));
    }

    public static int ExitCodeOf(WhatIfResult result, params IReadOnlyCollection<Effect> failOn)
    {
        var effects = result.Findings.Where(finding => finding.Accepted is null).Select(finding => finding.Effect).ToHashSet();
        var isIncomplete = result.Missing.Any(missing => missing.Accepted is null) || result.NotEvaluated.Any(other => other.IsDoubtful());
        return effects.Overlaps([Effect.Break, Effect.Rollout, .. failOn]) ? ExitCode.WouldBlock
            : effects.Contains(Effect.Undecided) || isIncomplete ? ExitCode.Unreachable
            : ExitCode.Ok;
    }

    public Command Create()
    {
        _output.AcceptOnlyFromAmong("table", Json, Markdown);
        var command = new Command(Name,
            $"""
            Shows which recorded connections a change would break, and what it would make reachable. It changes nothing.

            It evaluates policies, labels, Services, workloads, egress IPs, pools and drains, and names the other objects.
            Exit code {ExitCode.WouldBlock}: a connection would break. {ExitCode.Unreachable}: none is known to, but not all of the change could be evaluated.
            """)
        {
            _files, _base, _deleted, _drained, _enforce, _validate, _since, _accept, _failOn, _output, _recursive, _input,
        };
        _namespaces.AddTo(command);
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<WhatIfInput> ReadPreparedInputAsync(CancellationToken cancellationToken)
    {
        try
        {
            return JsonSerializer.Deserialize(await YamlObjects.ReadTextAsync(ManifestReader.StandardInput, cancellationToken), WhatIfJson.Default.WhatIfInput)
                ?? throw new JsonException("it is null");
        }
        catch (Exception e) when (e is JsonException or FormatException)
        {
            throw new CommandException(ExitCode.Usage, $"the input from kubectl fabric can't be read; use the cluster's version of it: {e.Message}", e);
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var (failOn, now) = (ParseFailOn(parsed), DateTimeOffset.UtcNow);
        var week = ProposedChange.DefaultPeriod;
        var since = ParseSince(parsed) ?? now - (common.Team?.MaxRange < week ? common.Team.MaxRange : week);
        var input = parsed.GetValue(_input) ? await ReadPreparedInputAsync(cancellationToken) : await ReadInputAsync(parsed, cancellationToken);
        // --all-nodes is accepted but changes nothing, because the agent always queries all nodes.
        using var agent = common.Connect(parsed, allowAllNodes: true);
        var predicted = await new WhatIfClient(agent, common.Team).PredictAsync(input.Change, common.Team?.ClampStart(since, now) ?? since, cancellationToken);
        var result = Acceptance.Apply(input.Accepted, predicted);
        await using var output = StdoutStream.Buffered();
        switch (parsed.GetValue(_output))
        {
            case Json:
                output.WriteDocument($"{JsonSerializer.Serialize(result, WhatIfJson.Default.WhatIfResult)}\n");
                break;
            case Markdown:
                WhatIfMarkdown.Write(result, output);
                break;
            default:
                WhatIfView.Write(result, parsed.GetValue(common.Verbose), output);
                break;
        }
        return ExitCodeOf(result, failOn);
    }

    private async Task<WhatIfInput> ReadInputAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var (files, previous, ns) = (parsed.GetValue(_files) ?? [], parsed.GetValue(_base) ?? [], _namespaces.Read(parsed).Name);
        var (deleted, drained) = (parsed.GetValue(_deleted) ?? [], parsed.GetValue(_drained) ?? []);
        if (files.Length == 0 && (previous.Length > 0 || deleted.Length + drained.Length == 0))
            throw new CommandException(ExitCode.Usage, "name the change: -f FILE, --delete KIND/NAME or --drain NODE. With --base, -f is required");
        if (files.Concat(previous).Append(parsed.GetValue(_accept)).Count(name => name == ManifestReader.StandardInput) > 1)
            throw new CommandException(ExitCode.Usage, "only one file can be standard input: write the others to files, or use <(COMMAND)");
        var validation = parsed.GetValue(_validate) ? Validation.Strict : Validation.AllowUnknownFields;
        var old = previous.Length == 0 ? null : await new ManifestReader("--base").AddAsync(previous, cancellationToken);
        var proposed = await new ManifestReader("-f").AddAsync(files, cancellationToken);
        var change = ManifestComparison.Compare(ns, proposed, old, deleted, drained, validation);
        return new WhatIfInput(change with { Enforces = parsed.GetValue(_enforce) }, await ReadAcceptedAsync(parsed, cancellationToken));
    }

    private async Task<ImmutableArray<Acceptance>> ReadAcceptedAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_accept) is not { } file)
            return [];
        try
        {
            return Acceptance.Parse(file, await YamlObjects.ReadTextAsync(file, cancellationToken));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
        {
            throw new CommandException(ExitCode.Usage, $"--accept {file}: {e.Message}", e);
        }
    }

    private DateTimeOffset? ParseSince(ParseResult parsed) => HistoryOptions.ParseTime(parsed, _since) switch
    {
        { } time when time > DateTimeOffset.UtcNow =>
            throw new CommandException(ExitCode.Usage, $"--since {parsed.GetValue(_since)} is in the future: write a past time, such as 7d"),
        var time => time,
    };

    private Effect[] ParseFailOn(ParseResult parsed) =>
    [
        .. (parsed.GetValue(_failOn) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(name => name switch
        {
            "source" => Effect.Source,
            "opened" => Effect.Opened,
            _ => throw new CommandException(ExitCode.Usage, $"--fail-on {name}: write source, opened, or both with a comma"),
        }),
    ];
}
