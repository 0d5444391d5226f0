using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>A feature's command that <c>kubectl fabric</c> can't simply pass to an agent's container.</summary>
public interface IKubectlCommand : IContribution
{
    /// <summary>Whether the command runs on the user's machine, and reaches the cluster through kubectl.</summary>
    bool RunsLocally(string name) => false;

    /// <summary>Reads the files that the arguments name, which are on the user's machine.</summary>
    /// <returns>The arguments and the standard input for the container; null if the command is another feature's, or has no files.</returns>
    Task<(string[] Arguments, byte[] Input)?> TakeFilesAsync(string[] arguments, Func<Task<string>> defaultNamespace) =>
        Task.FromResult<(string[], byte[])?>(null);
}
