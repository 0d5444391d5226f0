namespace Fabric.CommandLine;

/// <summary>The command's exit codes, for scripts.</summary>
public static class ExitCode
{
    public const int Ok = 0;

    /// <summary>The command found a problem, or failed for a reason that has no code of its own.</summary>
    public const int Failure = 1;

    public const int Usage = 2;

    /// <summary>The agent or the cluster did not respond.</summary>
    public const int Unreachable = 3;

    /// <summary>The tested change would break connections.</summary>
    public const int WouldBlock = 4;

    /// <summary>Success on its way through <c>kubectl exec</c> (<see cref="KubectlExec"/>). Users never see it.</summary>
    public const int MarkedOk = 100;

    /// <summary>Interrupted by Ctrl-C. Follows the shell convention: 128 + SIGINT.</summary>
    public const int Interrupted = 130;
}
