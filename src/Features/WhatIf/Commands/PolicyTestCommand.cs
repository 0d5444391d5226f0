using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;

namespace Fabric.WhatIf;

/// <summary><c>fabric policy test -f FILE</c></summary>
internal sealed class PolicyTestCommand(CommonOptions common)
{
    private readonly Option<string[]> _files = new("--filename", "-f")
    {
        Description = "A file or folder with policies, as kubectl apply takes it; - is standard input",
        HelpName = "FILE",
    };
    private readonly Option<string[]> _deleted = new("--delete")
    {
        Description = "A policy that would be deleted: NAME, NAMESPACE/NAME, or KIND/NAMESPACE/NAME if several have the name",
        HelpName = "NAME",
    };
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Manifests);

    public static string[] Examples { get; } =
    [
        "fabric policy test -f policy.yaml", "kubectl kustomize overlays/prod | fabric policy test -f -",
        "fabric policy test -f policies/ --delete default-deny -n shop",
        "fabric policy test -f policy.yaml -o json | jq '.cut[] | {source, target, service, reason}'",
    ];

    /// <summary>Converts the arguments of <c>kubectl fabric policy test</c> into arguments for the agent's node, and reads the files locally.</summary>
    /// <returns>The new arguments, and the policies to send as standard input; null if the arguments name no file or are invalid.</returns>
    /// <exception cref="CommandException">A file can't be read or is invalid.</exception>
    public static async Task<(string[] Arguments, byte[] Input)?> TakeFilesAsync(string[] arguments)
    {
        var common = new CommonOptions();
        var policy = new PolicyTestCommand(common);
        var parent = new Command("policy") { policy.Create() };
        var root = new RootCommand { common.AdminSocket, common.Output, common.Verbose, common.Node, common.AllNodes, parent };
        var parsed = root.Parse(arguments);
        if (parsed.Errors.Count > 0 || parsed.GetValue(policy._files) is not { Length: > 0 } files)
            return null;
        var ns = policy._namespaces.Read(parsed).Name;
        var found = await PolicyTestInput.ReadAsync(files, ns, CancellationToken.None);
        return (
            [
                "policy", "test", "-f", "-", "-n", ns, "-o", parsed.GetValue(common.Output)!,
                .. (parsed.GetValue(policy._deleted) ?? []).SelectMany(name => new[] { "--delete", name }),
            ],
            found.ToJson());
    }

    public Command Create()
    {
        var test = new Command("test",
            $"""
            Shows which connections policies would cut, and which they would newly allow, before they are applied. It changes nothing.

            It evaluates the connections that all nodes have recorded in the last day, with the labels and Services in the same files.
            Exit code {ExitCode.WouldBlock}: a connection would be cut. {ExitCode.Unreachable}: none is known to be, but records or names are missing.
            """)
        {
            _files, _deleted,
        };
        _namespaces.AddTo(test);
        test.SetAction(RunAsync);
        return test;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var (names, deleted, ns) = (parsed.GetValue(_files) ?? [], parsed.GetValue(_deleted) ?? [], _namespaces.Read(parsed).Name);
        // A team (a namespace-scoped user) may not read files on the node.
        if (common.Team is not null && names is not ([] or ["-"]))
            throw new CommandException(ExitCode.Usage, "the files were not sent: write all options after kubectl fabric policy test");
        if (names.Length == 0 && deleted.Length == 0)
            throw new CommandException(ExitCode.Usage, "name the policies: -f FILE, or --delete NAME");
        var files = await PolicyTestInput.ReadAsync(names, ns, cancellationToken);
        // --all-nodes is accepted but changes nothing, because the agent always queries all nodes.
        using var agent = common.Connect(parsed, allowAllNodes: true);
        var (raw, result) = await new WhatIfClient(agent, common.Team).TestPoliciesAsync(files, deleted, ns, cancellationToken);
        await using (var output = StdoutStream.Buffered())
        {
            if (common.IsJson(parsed))
                output.WriteDocument(raw);
            else
                PolicyTestView.Write(result, files.SkippedObjects, output);
        }
        ProgressLine.End();
        foreach (var failed in result.FailedAgents)
            ProgressLine.WriteMessage($"fabric: connections of node {failed.Node} are missing: {failed.Error}");
        if (result.Departed is { } departed)
            ProgressLine.WriteMessage($"fabric: the connections of nodes that left in the last day are missing: {string.Join(", ", departed)}");
        foreach (var incomplete in result.Incomplete ?? [])
            ProgressLine.WriteMessage($"fabric: connections of node {incomplete.Node} may be missing: {incomplete.Error}");
        return !result.Cut.IsEmpty ? ExitCode.WouldBlock : result.IsComplete && result.Undecided is null ? ExitCode.Ok : ExitCode.Unreachable;
    }
}
