namespace Fabric.Actors;

/// <summary>Keeps the other users of a machine from reading history.</summary>
public static class PrivateFiles
{
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>Takes all permissions for a file or directory from its group and from others. A shared directory, such as /tmp, stays as it is.</summary>
    public static void Restrict(string path)
    {
        try
        {
            var mode = Path.Exists(path) ? File.GetUnixFileMode(path) : UnixFileMode.None;
            if ((mode & ~OwnerOnly) != 0 && !mode.HasFlag(UnixFileMode.StickyBit))
                File.SetUnixFileMode(path, mode & OwnerOnly);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The disk is read-only, or the path is another user's. The pods need their agent in spite of that.
        }
    }
}
