using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Contracts;

/// <summary>A machine under test, and another one beside it. Used on the event loop.</summary>
public abstract class MachineBench : IDisposable
{
    /// <summary>The machine's own address.</summary>
    public abstract IpAddress Own { get; }

    /// <summary>Addresses of the other machine.</summary>
    public abstract IReadOnlyList<IpAddress> Other { get; }

    /// <summary>An agent's floating addresses. Others are another agent's, after a restart.</summary>
    public abstract IVirtualIpDriver NewAddresses();

    public abstract IHostProbe Probe { get; }

    /// <summary>Takes the other machine's power.</summary>
    public abstract void EndOther();

    /// <summary>Takes the machine's own way to all others.</summary>
    public abstract void Unplug();

    /// <summary>Fails the test if <paramref name="condition"/> does not hold in time.</summary>
    public abstract Task EventuallyAsync(Func<Task<bool>> condition, string what);

    public abstract void Dispose();
}
