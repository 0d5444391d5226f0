using System.Runtime.ExceptionServices;
using Fabric.Linux.Interop;

namespace Fabric.Linux;

/// <summary>The dedicated thread that runs work inside other network namespaces.</summary>
/// <remarks>
/// A namespace belongs to a kernel thread (setns(2)). The thread below is used for nothing else, so no other code can find itself in a pod's
/// namespace. If the thread can't return, which happens only without memory or privilege, it ends. The next call starts a new thread, which inherits
/// the process's own namespace from its caller.
/// </remarks>
internal static class NamespaceThread
{
    private static readonly Lock Gate = new();
    private static Worker? s_worker;

    /// <summary>Runs the work inside the namespace. Calls are serialized.</summary>
    public static void Run(NetworkNamespace target, Action work)
    {
        if (Worker.IsCurrent)
            throw new InvalidOperationException("work inside a network namespace can't enter another one");
        lock (Gate)
        {
            if (s_worker is not { IsUsable: true })
                s_worker = new Worker();
            s_worker.Run(target, work);
        }
    }

    private sealed class Worker
    {
        [ThreadStatic]
        private static bool t_isCurrent;

        // Set by the caller when _target and _work are set; the caller then waits on _done. The events order every access
        // to the fields, so these need no lock of their own. They don't spin, because calls are mostly seconds apart.
        private readonly ManualResetEventSlim _start = new(false, spinCount: 0);
        private readonly ManualResetEventSlim _done = new(false, spinCount: 0);
        private NetworkNamespace? _target;
        private Action? _work;
        private ExceptionDispatchInfo? _failure;

        public Worker() => new Thread(Loop) { IsBackground = true, Name = "network namespace" }.Start();

        public static bool IsCurrent => t_isCurrent;

        public bool IsUsable { get; private set; } = true;

        public void Run(NetworkNamespace target, Action work)
        {
            (_target, _work, _failure) = (target, work, null);
            _start.Set();
            _done.Wait();
            _done.Reset();
            (_target, _work) = (null, null);
            _failure?.Throw();
        }

        private void Loop()
        {
            t_isCurrent = true;
            while (IsUsable)
            {
                _start.Wait();
                _start.Reset();
                try
                {
                    RunInNamespace(_target!, _work!);
                }
                catch (Exception exception)
                {
                    _failure = ExceptionDispatchInfo.Capture(exception);
                }
                _done.Set();
            }
        }

        private void RunInNamespace(NetworkNamespace target, Action work)
        {
            if (target.IsOwn)
            {
                work();
                return;
            }
            if (Libc.SetNamespace(target.Handle, Libc.CloneNewNet) < 0)
                throw SystemCallException.FromLastError($"enter network namespace {target}");
            try
            {
                work();
            }
            finally
            {
                IsUsable = Libc.SetNamespace(NetworkNamespace.Own.Handle, Libc.CloneNewNet) == 0;
            }
        }
    }
}
