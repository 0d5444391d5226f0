using Fabric.Actors;

namespace Fabric.Agent.Cluster;

/// <summary>Limits how long a CNI ADD waits for the cluster store.</summary>
public static class StoreRequest
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(8);

    public static AskResult NotConnected { get; } = new AskResult.Unavailable("the cluster store has not been reached since the agent's start");

    /// <returns>Unavailable after the timeout. The request may still take effect.</returns>
    public static async Task<AskResult> RunAsync(Func<CancellationToken, Task<AskResult>> request, TimeProvider time, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(s_timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await request(linked.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new AskResult.Unavailable($"the cluster store did not answer within {s_timeout.TotalSeconds:0} s");
        }
    }

    /// <summary>Why a request failed; null if it did not.</summary>
    public static string? FailureOf(AskResult? result) => result switch
    {
        AskResult.Rejected rejected => rejected.Reason.Message,
        AskResult.Unavailable unavailable => unavailable.Reason,
        _ => null,
    };
}
