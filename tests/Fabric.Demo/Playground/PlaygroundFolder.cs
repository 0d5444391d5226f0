namespace Fabric.Demo.Playground;

/// <summary>The folder with all files of the playground.</summary>
internal sealed record PlaygroundFolder(string Root)
{
    public static PlaygroundFolder Default { get; } = new(Path.Combine(Path.GetTempPath(), "fab-playground"));

    public string Kubeconfig => Path.Combine(Root, "kubeconfig");

    /// <summary>For the user's PATH.</summary>
    public string Commands => Path.Combine(Root, "bin");

    /// <summary>Where the supervisor takes the requests of <see cref="NodeCommand"/>.</summary>
    public string Socket => Path.Combine(Root, "control.sock");

    /// <summary>The temporary folder of the lab: the nodes' disks, keys and logs. Only root can enter it.</summary>
    public string Lab => Path.Combine(Root, "lab");

    /// <summary>Has the pid of the process below which all others run.</summary>
    public string PidFile => Path.Combine(Lab, "pid");

    /// <summary>The supervisor's standard error.</summary>
    public string Log => Path.Combine(Lab, "supervisor.log");

    /// <summary>Exists once the start has succeeded.</summary>
    public string ReadyFile => Path.Combine(Lab, "ready");

    /// <summary>The line that makes a shell use the playground.</summary>
    public string ExportLine => $"export KUBECONFIG={Quote(Kubeconfig)} PATH={Quote(Commands)}:$PATH";

    /// <summary>The text as one word of a shell command.</summary>
    public static string Quote(string text) =>
        text.All(c => char.IsAsciiLetterOrDigit(c) || c is '/' or '-' or '_' or '.') ? text : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
