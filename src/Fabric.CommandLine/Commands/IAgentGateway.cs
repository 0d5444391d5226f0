using System.CommandLine;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>A feature through which users run <c>kubectl fabric</c> without the right to exec into an agent's pod.</summary>
public interface IAgentGateway : IContribution
{
    /// <returns>The exit code; null to fall back to kubectl exec.</returns>
    Task<int?> RunAsync(PluginCommand command);

    /// <summary>Runs a command that kubectl exec sends to a node's agent, and meanwhile lets that agent read the feature's data for the user.</summary>
    Task<int> RunWithGrantAsync(Kubectl kubectl, string node, Func<Task<int>> run);
}

/// <summary>One call of <c>kubectl fabric</c>.</summary>
/// <param name="Node">The node that was named before the command; null for any.</param>
/// <param name="RunLocallyAsync">Runs a command line in this process.</param>
public sealed record PluginCommand(Kubectl Kubectl, string? Node, string[] Arguments, Func<string[], Task<int>> RunLocallyAsync)
{
    private Task<string>? _namespace;

    /// <inheritdoc cref="NamespaceOptions.NeedsContext"/>
    public bool NeedsContext { get; init; }

    /// <inheritdoc cref="CommandTree.DependsOnNode"/>
    public bool DependsOnNode { get; init; }

    /// <summary>The value of <c>-n</c> among arguments; null if there is none.</summary>
    public static string? ParseNamespace(string[] arguments)
    {
        var option = new Option<string[]>("--namespace", "-n");
        return new Command("fabric") { option }.Parse(arguments).GetResult(option)?.Tokens.LastOrDefault()?.Value;
    }

    /// <summary>The namespace of kubectl's context, which kubectl apply takes for objects that name none.</summary>
    public Task<string> DefaultNamespaceAsync() => _namespace ??= ReadNamespaceAsync();

    /// <summary>The arguments, with the namespace of kubectl's context if the command needs it.</summary>
    public async Task<string[]> ApplyContextDefaultsAsync()
    {
        var ns = NeedsContext ? await DefaultNamespaceAsync() : NamespaceOptions.DefaultNamespace;
        if (ns == NamespaceOptions.DefaultNamespace)
            return Arguments;
        var optionCount = Arguments.TakeWhile(argument => argument != "--").Count();
        return [.. Arguments[..optionCount], NamespaceOptions.ContextOption, ns, .. Arguments[optionCount..]];
    }

    /// <summary>The arguments and standard input for running the command remotely, where local files are unavailable.</summary>
    public async Task<(string[] Arguments, byte[]? Input)> PrepareRemoteCallAsync()
    {
        var arguments = await ApplyContextDefaultsAsync();
        foreach (var feature in InstalledFeatures.Of<IKubectlCommand>())
        {
            if (await feature.ReadLocalFilesAsync(arguments) is { } remoteCall)
                return remoteCall;
        }

        return (arguments, null);
    }

    private async Task<string> ReadNamespaceAsync() =>
        await Kubectl.TryRunAsync(["config", "view", "--minify", "-o", "jsonpath={..namespace}"], CancellationToken.None) is (0, var output, _)
        && output.Trim() is { Length: > 0 } ns ? ns : NamespaceOptions.DefaultNamespace;
}
