using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Fabric.Demo;
using Fabric.Demo.Playground;
using Fabric.Lab;

const string Usage = """
    Three nodes on one machine, nine pods, and what happens to them.

      make demo K8S=1 KEEP=1
                           leaves the playground running: a Kubernetes cluster with kubelets, a shop and the history server
      make demo            runs the demo and removes everything it made
      make demo K8S=1      the same as a Kubernetes cluster: containerd makes the pods, the API keeps the cluster's streams
      make demo COMPAT=1   configurations of ovs-cni, Linen, ovn4nfv, k-vswitch and Multus side by side in one cluster
      make demo KERNEL=1   dual stack, a policy and a Service on the kernel datapath, in a guest if this kernel lacks it
      make demo STORE=etcd keeps the cluster's streams in three members of etcd instead of a file
      make demo KEEP=1     leaves nodes and pods running, and says how to look around
      make down            removes the playground, and what a kept (or killed) demo left
    """;

CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
Console.OutputEncoding = new UTF8Encoding(false);
// Agents and commands would heed what somebody has set to look around in a demo that was kept, or for an agent of this machine.
foreach (var name in Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(n => n.StartsWith("FABRIC_", StringComparison.Ordinal)))
    Environment.SetEnvironmentVariable(name, null);
if (args is [NodeCommand.Option, var socket, .. var words])
    return await NodeCommand.RunAsync(socket, words);
if (args is [Supervisor.Option, var folder])
    return await new Supervisor(new PlaygroundFolder(folder), new Report(Console.Out)).RunAsync();
var report = new Report(Console.Out);
var playground = new Launcher(PlaygroundFolder.Default, report);
if (args is ["--has-playground"])
    return playground.IsRunning ? 0 : 1;
var isPlayground = args is ["--kubernetes", "--keep"];
var keep = args.Contains("--keep");
var down = args is ["down" or "--down"];
var store = Store.File;
var isKubernetes = args is ["--kubernetes"];
var isCompat = args is ["--compat"];
var isKernel = args is ["--kernel"];
if (!down && !isPlayground && !isKubernetes && !isCompat && !isKernel && !args.All(a => a == "--keep" || Store.TryParse(a, out store)))
{
    Console.Error.WriteLine(Usage);
    return args is ["--help" or "-h"] ? 0 : 2;
}

var unmet = Requirements.Unmet(needsBinaries: !down, needsEtcd: store == Store.Etcd);
if (unmet.Count > 0)
{
    Console.Error.WriteLine("The demo can't run here:");
    foreach (var (what, advice) in unmet)
        Console.Error.WriteLine($"  - {what}\n    {advice}");
    return 1;
}

using var stop = new CancellationTokenSource();
void StopGently(PosixSignalContext context)
{
    context.Cancel = true;
    stop.Cancel();
}

using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, StopGently);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, StopGently);
using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, StopGently);

using var only = Belongings.TryLock();
if (only is null)
{
    Console.Error.WriteLine("Another demo is running on this machine; only one can, since the names are fixed.");
    return 1;
}

if (down)
{
    var hadPlayground = await playground.RemoveAsync();
    var hadDemo = Belongings.RemoveAll() > 0;
    report.Line(hadPlayground || hadDemo ? "Everything of the demo is removed." : "There is nothing of the demo here.");
    return 0;
}
if (isPlayground)
    return await playground.StartAsync(stop.Token);

var code = 1;
try
{
    if (Belongings.RemoveAll() > 0)
        report.Line("Removed what an earlier demo left.\n");
    report.Line(isKernel || LabDatapath.Default.IsKernel
        ? "Open vSwitch uses its kernel datapath, as on production nodes.\n"
        : "Open vSwitch uses its userspace datapath here; make demo KERNEL=1 shows the kernel datapath.\n");
    code = isKernel ? await new KernelDemo(report, stop.Token).RunAsync()
        : isKubernetes ? await new KubernetesDemo(report).RunAsync(stop.Token)
        : isCompat ? await new CompatDemo(report).RunAsync(stop.Token)
        : await new Demo(report, store).RunAsync(keep, stop.Token);
}
catch (Exception e) when (stop.IsCancellationRequested && (e is OperationCanceledException or LabException))
{
    // Ctrl-C reaches the commands that the demo runs at that moment, too.
    report.Line("\nStopped.");
    code = 130;
}
catch (Exception e) when (e is LabException or DemoException or IOException)
{
    report.Failed(e.Message);
}
catch (Exception e)
{
    // A fault of the demo itself; it must clean up all the same.
    report.Failed($"{e}");
}
finally
{
    if (code == 1)
        AgentLogs.WriteNewest(report);
    if (!keep || code == 130)
        Belongings.RemoveAll();
    else if (code == 1)
        report.Line("\nWhat was made is left as it is: make down removes it.");
}

return code;
