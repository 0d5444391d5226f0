using System.Runtime.InteropServices;
using System.Text;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>Runs a delegated plugin on the host, where its binary, its files and its daemons are; the agent's container
/// has none of them.</summary>
internal static unsafe class DelegatedPlugin
{
    private const int DeadlineMs = 60_000;
    private const int MaxEnvironment = 4 << 20;

    /// <summary>Runs the plugin until it ends, its deadline passes (60 s, or the call's if that is sooner) or its output exceeds the limit.</summary>
    public static CniExecResultFrame Run(CniExecFrame exec, string cniPath, Deadline callDeadline)
    {
        // Leave the call a second to report how the plugin ended.
        var deadline = new Deadline(Math.Min(DeadlineMs, Math.Max(0, callDeadline.RemainingMs - 1_000)));
        if (Find(exec.Plugin, cniPath) is not { } path)
            return Failed(exec, CniExecOutcome.NotFound, 0, "plugin '" + exec.Plugin + "' not found in CNI_PATH '" + cniPath + "'");
        var inherited = ReadEnvironment(out var errno);
        if (inherited is null)
            return Failed(exec, CniExecOutcome.NotStarted, errno, "/proc/self/environ can't be read: " + Libc.Describe(errno));
        var environment = Override(inherited, exec.Environment);

        int* output = stackalloc int[2];
        int* log = stackalloc int[2];
        var stdin = CreateMemoryFile(exec.Stdin.Span);
        if (stdin < 0)
            return Failed(exec, CniExecOutcome.NotStarted, Libc.Errno, "a memory file for the plugin's stdin can't be created: " + Libc.Describe(Libc.Errno));
        // The failures below leak descriptors. The process then only reports the failure and exits, which closes them.
        if (Libc.Pipe(output, Libc.CloseOnExec) < 0 || Libc.Pipe(log, Libc.CloseOnExec) < 0)
            return Failed(exec, CniExecOutcome.NotStarted, Libc.Errno, "a pipe for the plugin's output can't be created: " + Libc.Describe(Libc.Errno));
        // With SIGCHLD ignored, as some parents leave it, the kernel would discard the exit status.
        _ = Libc.Signal(Libc.SigChild, 0);
        var status = Spawn(path, environment, stdin, output[1], log[1], out var pid);
        _ = Libc.Close(stdin);
        _ = Libc.Close(output[1]);
        _ = Libc.Close(log[1]);
        if (status != 0)
        {
            _ = Libc.Close(output[0]);
            _ = Libc.Close(log[0]);
            return Failed(exec, CniExecOutcome.NotStarted, status, path + " can't be started: " + Libc.Describe(status));
        }
        var capture = new PluginCapture(output[0], log[0]);
        var outcome = capture.Read(deadline);
        outcome = Reap(pid, outcome, deadline, out var code);
        return new CniExecResultFrame(exec.Id, outcome, code, capture.Stdout, capture.Stderr);
    }

    private static CniExecResultFrame Failed(CniExecFrame exec, CniExecOutcome outcome, int status, string message) =>
        new(exec.Id, outcome, status, default, Encoding.UTF8.GetBytes(message));

    /// <summary>The first executable of that name in CNI_PATH; null for a name that could leave those
    /// directories.</summary>
    private static string? Find(string plugin, string cniPath)
    {
        if (plugin.Length == 0 || plugin.Contains('/') || plugin.Contains('\0'))
            return null;
        foreach (var directory in cniPath.Split(':'))
        {
            if (directory.Length == 0)
                continue;
            var path = directory + "/" + plugin;
            // With a trailing slash, only a directory is found.
            if (IsExecutable(path) && !IsExecutable(path + "/"))
                return path;
        }
        return null;
    }

    private static bool IsExecutable(string path)
    {
        fixed (byte* start = Encoding.UTF8.GetBytes(path + '\0'))
            return Libc.Access(start, Libc.Executable) == 0;
    }

    /// <summary>This process's environment block as the runtime gave it, byte for byte: NAME=VALUE, each ended by a
    /// NUL.</summary>
    private static byte[]? ReadEnvironment(out int errno)
    {
        int descriptor;
        fixed (byte* path = "/proc/self/environ"u8)
            descriptor = Libc.Open(path, Libc.ReadOnly | Libc.CloseOnExec);
        errno = descriptor < 0 ? Libc.Errno : 0;
        if (descriptor < 0)
            return null;
        var bytes = Descriptors.ReadAll(descriptor, MaxEnvironment, out errno);
        _ = Libc.Close(descriptor);
        if (bytes is null && errno == 0)
            errno = Libc.ENOMEM;
        return bytes;
    }

    private static List<byte[]> Override(byte[] block, IReadOnlyList<CniEnvOverride> overrides)
    {
        var result = new List<byte[]>();
        var rest = block.AsSpan();
        while (rest.Length > 0)
        {
            var end = rest.IndexOf((byte)0);
            var entry = end < 0 ? rest : rest[..end];
            rest = end < 0 ? default : rest[(end + 1)..];
            if (entry.Length > 0 && !IsOverridden(entry, overrides))
                result.Add(NulTerminated(entry));
        }
        foreach (var variable in overrides)
            result.Add(NulTerminated(Encoding.UTF8.GetBytes(variable.Name + "=" + variable.Value)));
        return result;
    }

    private static bool IsOverridden(ReadOnlySpan<byte> entry, IReadOnlyList<CniEnvOverride> overrides)
    {
        var equals = entry.IndexOf((byte)'=');
        var name = equals < 0 ? entry : entry[..equals];
        foreach (var variable in overrides)
        {
            if (name.SequenceEqual(Encoding.UTF8.GetBytes(variable.Name)))
                return true;
        }
        return false;
    }

    private static byte[] NulTerminated(ReadOnlySpan<byte> text)
    {
        var bytes = new byte[text.Length + 1];
        text.CopyTo(bytes);
        return bytes;
    }

    /// <summary>An unnamed file that holds stdin. Unlike a pipe, it can't fill up and block either side.</summary>
    private static int CreateMemoryFile(ReadOnlySpan<byte> bytes)
    {
        int descriptor;
        fixed (byte* name = "stdin"u8)
            descriptor = Libc.MemoryFile(name, 1); // MFD_CLOEXEC
        if (descriptor >= 0 && (Descriptors.WriteAll(descriptor, bytes) != 0 || Libc.Seek(descriptor, 0, 0) < 0))
        {
            _ = Libc.Close(descriptor);
            return -1;
        }
        return descriptor;
    }

    private static int Spawn(string path, List<byte[]> environment, int stdin, int stdout, int stderr, out int pid)
    {
        var pinned = new List<GCHandle>(environment.Count + 1);
        byte* Pin(byte[] bytes)
        {
            var handle = GCHandle.Alloc(bytes, GCHandleType.Pinned);
            pinned.Add(handle);
            return (byte*)handle.AddrOfPinnedObject();
        }

        var argv = stackalloc byte*[2];
        var file = Pin(Encoding.UTF8.GetBytes(path + '\0'));
        argv[0] = file;
        argv[1] = null;
        var envp = (byte**)NativeMemory.AllocZeroed((nuint)(environment.Count + 1), (nuint)sizeof(byte*));
        for (var i = 0; i < environment.Count; i++)
            envp[i] = Pin(environment[i]);

        Libc.SpawnFileActions actions;
        Libc.SpawnAttributes attributes;
        _ = Libc.InitActions(&actions);
        _ = Libc.AddDuplicate(&actions, stdin, 0);
        _ = Libc.AddDuplicate(&actions, stdout, 1);
        _ = Libc.AddDuplicate(&actions, stderr, 2);
        // A plugin expects the default signal handling: SIGPIPE kills it, and no signal is blocked.
        var defaults = new Libc.SignalSet { First64 = 1UL << (Libc.SigPipe - 1) | 1UL << (Libc.SigChild - 1) };
        var mask = default(Libc.SignalSet);
        _ = Libc.InitAttributes(&attributes);
        _ = Libc.SetSignalDefaults(&attributes, &defaults);
        _ = Libc.SetSignalMask(&attributes, &mask);
        _ = Libc.SetFlags(&attributes, Libc.SpawnSetSigDefault | Libc.SpawnSetSigMask);
        int child;
        var error = Libc.Spawn(&child, file, &actions, &attributes, argv, envp);
        _ = Libc.DestroyActions(&actions);
        _ = Libc.DestroyAttributes(&attributes);
        NativeMemory.Free(envp);
        foreach (var handle in pinned)
            handle.Free();
        pid = error == 0 ? child : 0;
        return error;
    }

    /// <summary>
    /// Waits for the child to end. Kills it if it does not end in time, or if reading its output has failed already (<paramref name="outcome"/>).
    /// </summary>
    private static CniExecOutcome Reap(int pid, CniExecOutcome outcome, Deadline deadline, out int code)
    {
        int status;
        code = 0;
        while (outcome == CniExecOutcome.Exited)
        {
            var ended = Libc.WaitPid(pid, &status, Libc.NoHang);
            if (ended == pid)
                return DecodeWaitStatus(status, out code);
            if (ended < 0 && Libc.Errno != Libc.EINTR)
            {
                code = Libc.Errno;
                return CniExecOutcome.NotStarted;
            }
            if (deadline.HasExpired)
                outcome = CniExecOutcome.TimedOut;
            else
                Descriptors.Sleep(1);
        }
        _ = Libc.Kill(pid, Libc.SigKill);
        while (Libc.WaitPid(pid, &status, 0) < 0 && Libc.Errno == Libc.EINTR)
            continue;
        return outcome;
    }

    // wait(2): the low seven bits are the signal, the byte above them the exit code.
    private static CniExecOutcome DecodeWaitStatus(int status, out int code)
    {
        var signal = status & 0x7F;
        code = signal == 0 ? status >> 8 & 0xFF : signal;
        return signal == 0 ? CniExecOutcome.Exited : CniExecOutcome.Signaled;
    }
}
