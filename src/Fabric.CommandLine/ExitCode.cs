namespace Fabric.CommandLine;

/// <summary>The command's exit codes, for scripts.</summary>
public static class ExitCode
{
    public const int Ok = 0;

    /// <summary>There is an answer, and it says that something is wrong.</summary>
    public const int Wrong = 1;

    public const int Usage = 2;

    /// <summary>Nobody answered.</summary>
    public const int Unreachable = 3;

    /// <summary>Policies that were tested would cut connections.</summary>
    public const int WouldCut = 4;

    /// <summary>Ended by Ctrl-C, as shells count it: 128 + SIGINT.</summary>
    public const int Interrupted = 130;
}
