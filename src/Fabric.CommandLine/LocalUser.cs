namespace Fabric.CommandLine;

/// <summary>The user who runs the command, for the journal. Nothing authenticates it.</summary>
public static class LocalUser
{
    public static string Name => Environment.GetEnvironmentVariable("SUDO_USER") is { Length: > 0 } user ? user : Environment.UserName;
}
