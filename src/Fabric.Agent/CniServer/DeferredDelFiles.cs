using Fabric.Messages.Cni;

namespace Fabric.Agent.CniServer;

/// <summary>Reads the files in which the CNI binary has stored DELs.</summary>
/// <remarks>Both methods throw <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/> if the disk can't be read.</remarks>
public static class DeferredDelFiles
{
    /// <summary>The files' paths. Other files, and those that the binary is still writing, are left out.</summary>
    public static string[] List(string directory) => Directory.Exists(directory) ? Directory.GetFiles(directory, "*" + DeferredDel.Extension) : [];

    /// <returns>Null if the file is damaged or is not a stored DEL.</returns>
    public static DeferredDel? Read(string path) =>
        // Pipes and devices, on which a read could block, have the length 0.
        new FileInfo(path) is { LinkTarget: null, Length: >= DeferredDel.MinFileBytes and <= DeferredDel.MaxFileBytes }
            ? DeferredDel.Decode(File.ReadAllBytes(path))
            : null;
}
