namespace Fabric.HistoryServer;

/// <summary>Whether the cluster still has agents, judged by their uploads and otherwise by asking one.</summary>
internal sealed class AgentPresence(ArchiveApi archive, AgentProxy agents, TimeProvider time)
{
    /// <summary>Longer than the restart of an agent, and than the longest interval between uploads.</summary>
    public static TimeSpan Timeout { get; } = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan s_probeInterval = TimeSpan.FromSeconds(15);

    private long _answeredAtTicks = time.GetUtcNow().UtcTicks;

    public bool AreAgentsGone => Silence > Timeout;

    private TimeSpan Silence => TimeSpan.FromTicks(time.GetUtcNow().UtcTicks - Math.Max(Volatile.Read(ref _answeredAtTicks), archive.LastUploadAt.UtcTicks));

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(s_probeInterval, time, cancellationToken);
            if (Silence > s_probeInterval && await IsAgentAnsweringAsync(cancellationToken))
                Volatile.Write(ref _answeredAtTicks, time.GetUtcNow().UtcTicks);
        }
    }

    private async Task<bool> IsAgentAnsweringAsync(CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(s_probeInterval);
        try
        {
            await agents.ChooseNodeAsync(deadline.Token);
            return true;
        }
        // Whatever an agent answers must not end the server.
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }
}
