using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>A feature's command that <c>kubectl fabric</c> can't simply pass to an agent's container.</summary>
public interface IKubectlCommand : IContribution
{
    /// <summary>Reads the files named in the arguments from the user's machine.</summary>
    /// <returns>The arguments and standard input for the container; null if the command belongs to another feature or has no files.</returns>
    Task<(string[] Arguments, byte[] Input)?> ReadLocalFilesAsync(string[] arguments) => Task.FromResult<(string[], byte[])?>(null);
}
