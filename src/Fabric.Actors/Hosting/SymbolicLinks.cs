namespace Fabric.Actors;

public static class SymbolicLinks
{
    /// <summary>Resolves symbolic links. A plain <see cref="FileInfo"/> reports the length and times of the link itself.</summary>
    /// <exception cref="IOException">The links form a loop.</exception>
    public static FileInfo Resolve(string path) =>
        new FileInfo(path) is var file && file.LinkTarget is not null && file.ResolveLinkTarget(returnFinalTarget: true) is FileInfo target ? target : file;
}
