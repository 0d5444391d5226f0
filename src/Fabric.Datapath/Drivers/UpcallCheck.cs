using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Unixctl;

namespace Fabric.Datapath.Drivers;

/// <summary>Tests that packets get from the kernel datapath to ovs-vswitchd. Without these upcalls, no new connection passes.</summary>
/// <remarks>
/// Version 3.1.0 counts no processors in the first 10 s after boot. On a node with one or two, it then opens no socket for upcalls, and never does later
/// (dpif_netlink_calculate_n_handlers). It starts its handler threads all the same, so only a packet shows the fault.
/// </remarks>
/// <param name="runDirectory">Where ovs-vswitchd has its sockets.</param>
internal sealed class UpcallCheck(string runDirectory, TimeProvider time)
{
    private const ushort ControllerId = 1;

    private const int Attempts = 3, FrameBytes = 60;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1);

    public static bool IsNeeded(string datapathType, Version? version) =>
        DatapathTypes.IsKernel(datapathType) && version is not null && version < new Version(3, 1, 1);

    /// <exception cref="SwitchException">No upcall arrives, or ovs-vswitchd is gone.</exception>
    public async Task RunAsync(string bridge, CancellationToken cancellationToken)
    {
        const string Operation = "test the kernel datapath";
        try
        {
            // A meter may drop the test packet during a flood. The datapath has flows then, which only upcalls create.
            if (await HasDatapathFlowsAsync(cancellationToken) || await DoesPacketReturnAsync(bridge, cancellationToken))
                return;
        }
        catch (Exception e) when (e is UnixctlException or OpenFlowException)
        {
            throw new SwitchException(Operation, e.Message, isTransient: true, e);
        }
        throw new SwitchException(Operation, "ovs-vswitchd gets no packets from the kernel, as when version 3.1.0 starts within 10 s after boot; "
            + "restart ovs-vswitchd, and upgrade it to 3.1.1 or later", isTransient: true);
    }

    private async Task<bool> HasDatapathFlowsAsync(CancellationToken cancellationToken)
    {
        var summary = await UnixctlClient.Find(runDirectory).CallAsync("dpctl/show", ["system@ovs-system"], cancellationToken);
        return !summary.Split('\n', StringSplitOptions.TrimEntries).Contains("flows: 0");
    }

    /// <summary>The kernel executes the action to the controller as an upcall.</summary>
    private async Task<bool> DoesPacketReturnAsync(string bridge, CancellationToken cancellationToken)
    {
        var returned = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var connection = await OpenFlowConnection.ConnectAsync($"unix:{runDirectory}/{bridge}.mgmt", time, null, cancellationToken);
        await connection.SetControllerIdAsync(ControllerId, cancellationToken);
        // Subscribing to packet-ins also sets the bridge's fragment handling, which must stay as it is.
        await connection.SetFragmentHandlingAsync(FragmentHandling.NxMatch, cancellationToken);
        await connection.ReceivePacketsAsync(_ => returned.TrySetResult(), cancellationToken);
        for (var attempt = 0; attempt < Attempts && !returned.Task.IsCompleted; attempt++)
        {
            await connection.SendPacketAsync(new PacketOut(new byte[FrameBytes], [new ControllerAction(ControllerId)]), cancellationToken);
            await Task.WhenAny(returned.Task, Task.Delay(s_timeout, time, cancellationToken));
        }
        cancellationToken.ThrowIfCancellationRequested();
        return returned.Task.IsCompleted;
    }
}
