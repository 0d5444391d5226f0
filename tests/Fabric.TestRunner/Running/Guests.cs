namespace Fabric.TestRunner;

/// <summary>Downloads or builds each guest's kernel once, when a part first needs it.</summary>
/// <param name="mayBuild">Whether the run may wait for the build of User-Mode Linux.</param>
internal sealed class Guests(Machine machine, bool mayBuild, CancellationToken cancellationToken)
{
    private readonly Dictionary<Kernel, Task<TestResult?>> _prepared = [];

    /// <summary>The value of GUEST for scripts/guest.sh.</summary>
    public static string NameOf(Kernel kernel) => kernel == Kernel.Uml ? "uml" : "debian";

    /// <returns>Null if jobs can run under the kernel, else the result that they get instead.</returns>
    public Task<TestResult?> PrepareAsync(Kernel kernel)
    {
        lock (_prepared)
            return _prepared.TryGetValue(kernel, out var known) ? known : _prepared[kernel] = PrepareOnceAsync(kernel);
    }

    private async Task<TestResult?> PrepareOnceAsync(Kernel kernel)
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
