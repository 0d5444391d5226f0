using Fabric.Contracts;
using Fabric.Datapath.Drivers;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Node.Tests;

/// <summary>Two namespaces with a cable between them as machines.</summary>
internal sealed class LinuxMachineBench : MachineBench
{
    public const string Nic = "fabt-nic";

    private readonly NetworkNamespace _entered;
    private readonly Action<string> _failed;
    private readonly List<IDisposable> _agents = [];
    private readonly IcmpProbe _probe;

    /// <param name="failed">Receives what drivers report.</param>
    public LinuxMachineBench(Action<string> failed)
    {
        _failed = failed;
        Machine = LabNamespace.Create("machine", ipv6: true);
        Beside = LabNamespace.Create("beside", ipv6: true);
        Machine.Ip("link", "add", Nic, "type", "veth", "peer", "name", "eth0", "netns", Beside.Name);
        SetUp(Machine, Nic, 1);
        SetUp(Beside, "eth0", 2);
        // As on a node with IPv6 pods.
        Machine.Run("sysctl", "-w", "net.ipv6.conf.all.forwarding=1");
        _entered = NetworkNamespace.Open(Machine.NetnsPath);
        // What is opened inside stays bound to that namespace.
        _probe = _entered.Run(() => new IcmpProbe(TimeProvider.System, new CallbackLogger(failed)));
    }

    public LabNamespace Machine { get; }

    public LabNamespace Beside { get; }

    public override IpAddress Own { get; } = IpAddress.Parse("192.0.2.1");

    public override IReadOnlyList<IpAddress> Other { get; } = [IpAddress.Parse("192.0.2.2"), IpAddress.Parse("2001:db8:2::2")];

    public override IHostProbe Probe => _probe;

    public override IVirtualIpDriver NewAddresses() => NewAddresses(TimeProvider.System);

    /// <param name="time">By which announcements are repeated.</param>
    public IVirtualIpDriver NewAddresses(TimeProvider time)
    {
        var addresses = Run(() => new LinuxVirtualIpDriver([Own], time, new CallbackLogger(_failed)));
        _agents.Add(addresses);
        return addresses;
    }

    /// <summary>The device with the virtual IPs that an interface announces.</summary>
    public string HoldingDeviceOf(string device) => $"fabvip{Machine.Ip("-oneline", "link", "show", device).Split(':')[0]}";

    /// <summary>Runs something on the machine.</summary>
    public T Run<T>(Func<T> work) => _entered.Run(work);

    public override void EndOther() => Beside.Ip("address", "flush", "dev", "eth0");

    public override void Unplug() => Machine.Ip("link", "set", Nic, "down");

    public override Task EventuallyAsync(Func<Task<bool>> condition, string what) => LabWait.UntilAsync(condition, what);

    public override void Dispose()
    {
        foreach (var agent in _agents)
            agent.Dispose();
        _probe.Dispose();
        _entered.Dispose();
        Beside.Dispose();
        Machine.Dispose();
    }

    private static void SetUp(LabNamespace ns, string device, int number)
    {
        ns.Ip("address", "add", $"192.0.2.{number}/24", "dev", device);
        ns.Ip("address", "add", $"2001:db8:2::{number}/64", "dev", device, "nodad");
        ns.Ip("link", "set", device, "up");
    }
}
