using System.Runtime.CompilerServices;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>Plans a capture through one agent, and again every few seconds, because pods move and endpoints and DNS answers change.</summary>
internal static class PlanFollower
{
    /// <summary>The first plan also finds a workload that has no pod at the moment, such as a CronJob.</summary>
    private static readonly TimeSpan s_firstRange = TimeSpan.FromHours(1), s_laterRange = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan s_minInterval = TimeSpan.FromSeconds(2);

    /// <summary>Planning takes at most about a third of the time, however large the cluster is.</summary>
    private const int IdleFactor = 2;

    /// <exception cref="CommandException">There is no first plan.</exception>
    public static async IAsyncEnumerable<PlannedCapture> FollowAsync(
        string adminSocket, CaptureQuery query, TimeProvider time, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return await PlanAsync(adminSocket, query, time.GetUtcNow() - s_firstRange, cancellationToken);
        var interval = s_minInterval;
        while (true)
        {
            await Task.Delay(interval, time, cancellationToken);
            var began = time.GetTimestamp();
            PlannedCapture? planned = null;
            try
            {
                planned = await PlanAsync(adminSocket, query, time.GetUtcNow() - s_laterRange, cancellationToken);
            }
            catch (CommandException)
            {
                // A workload may have no pod for a while, and an agent may restart. The last plan still selects new pods.
            }
            interval = s_minInterval + (time.GetElapsedTime(began) * IdleFactor);
            if (planned is not null)
                yield return planned;
        }
    }

    private static async Task<PlannedCapture> PlanAsync(string adminSocket, CaptureQuery query, DateTimeOffset since, CancellationToken cancellationToken)
    {
        using var agent = new AgentClient(adminSocket);
        using var evidence = await AgentEvidence.ConnectAsync(agent, new Dictionary<NodeName, string>(), new EvidenceQuery(since, null), cancellationToken);
        try
        {
            return await new CapturePlanner(evidence, query).PlanAsync();
        }
        catch (UnknownNameException e)
        {
            // This command has no --since.
            var message = e.Message.Replace("the name, -n and --since", "the name and -n", StringComparison.Ordinal);
            throw new CommandException(ExitCode.Failure, [message, "To capture pods that don't exist yet, name only their namespace with -n."], e);
        }
    }
}
