using Fabric.Agent.Base;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Microsoft.Extensions.Logging;

namespace Fabric.Bgp.Agent;

/// <summary>Withdraws the routes of a previous agent with different BGP options. Does nothing on a node that has never advertised a route.</summary>
internal sealed class BgpCleanup(BgpOptions options, BgpJournal journal, TimeProvider time, ILogger<BgpCleanup> log) : IAgentPart
{
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        if (!journal.State.IsEmpty)
        {
            await Task.Run(() => ClearSpeakersAsync(cancellationToken), cancellationToken);
            if (options.Speaker == BgpSpeakerKind.Off
                && (await journal.RecordRoutesAsync(BgpPlan.None, "--bgp is off") ?? await journal.RecordSessionsAsync([])) is { } fault)
                log.LogWarning("BGP is disabled, but that can't be journalled: {Reason}", fault);
        }
        await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
    }

    private async Task ClearSpeakersAsync(CancellationToken cancellationToken)
    {
        try
        {
            KernelTableSpeaker.Clear(options.Speaker == BgpSpeakerKind.Kernel ? options.KernelTable : 0);
            if (options.Speaker == BgpSpeakerKind.Frr || !Directory.Exists(options.FrrDirectory))
                return;
            using var frr = new FrrSpeaker(options.FrrDirectory, time);
            await frr.ApplyAsync(BgpPlan.None, [], isAudit: true, cancellationToken);
        }
        catch (Exception e) when (e is BgpSpeakerException or NetlinkException or SystemCallException)
        {
            log.LogInformation("the BGP configuration of an earlier run could not be removed: {Reason}", e.Message);
        }
    }
}
