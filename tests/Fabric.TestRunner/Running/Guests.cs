namespace Fabric.TestRunner;

/// <summary>Downloads or builds each guest's kernel and each other Debian release once, when a part first needs it.</summary>
/// <param name="mayBuild">Whether the run may wait for the build of User-Mode Linux.</param>
internal sealed class Guests(Machine machine, bool mayBuild, CancellationToken cancellationToken)
{
    private readonly Dictionary<string, Task<TestResult?>> _prepared = [];

    /// <summary>The value of GUEST for scripts/guest.sh.</summary>
    public static string NameOf(Kernel kernel) => kernel == Kernel.Uml ? "uml" : "debian";

    /// <returns>Null if the job can run, else the result that it gets instead.</returns>
    public async Task<TestResult?> PrepareAsync(Job job)
    {
        var kernel = job.StartsGuest ? Kernel.Debian : job.Kernel;
        return await OnceAsync($"{kernel}", () => PrepareKernelAsync(kernel))
            ?? (job.Release is { } release ? await OnceAsync(release, () => PrepareReleaseAsync(release)) : null);
    }

    private Task<TestResult?> OnceAsync(string name, Func<Task<TestResult?>> prepare)
    {
        lock (_prepared)
            return _prepared.TryGetValue(name, out var known) ? known : _prepared[name] = prepare();
    }

    private async Task<TestResult?> PrepareReleaseAsync(string release)
    {
        var name = $"the tests on Debian {release}";
        if (!Environment.IsPrivilegedProcess)
            return new TestResult(name, Outcome.Skipped, Detail: "they need root");
        string[] install = [Machine.Script("on-debian.sh"), release, Machine.Script("install-dependencies.sh"), "nodes", "etcd", "containerd", "bgp", "tests"];
        return await ChildProcess.SucceedsAsync(install, cancellationToken)
            ? null : new TestResult(name, Outcome.Failed, Detail: "its packages are missing; the cause is printed above");
    }

    private async Task<TestResult?> PrepareKernelAsync(Kernel kernel)
    {
        const string Name = "the tests on the kernel datapath";
        if (kernel == Kernel.Host)
            return null;
        if (!Environment.IsPrivilegedProcess)
            return new TestResult(Name, Outcome.Skipped, Detail: "they need root");
        if (!machine.NeedsGuest)
            return null;
        if (kernel == Kernel.Uml && !mayBuild && (await ChildProcess.CaptureAsync([Machine.Script("guest/uml-kernel.sh"), "--cached"], cancellationToken)).ExitCode != 0)
            return new TestResult(Name, Outcome.Skipped, Detail: "they need User-Mode Linux, which make uml builds once");
        return await ChildProcess.SucceedsAsync(["env", $"GUEST={NameOf(kernel)}", Machine.Script("guest.sh"), "--prepare"], cancellationToken)
            ? null : new TestResult(Name, Outcome.Failed, Detail: "the guest's kernel is missing; the cause is printed above");
    }
}
