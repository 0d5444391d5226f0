namespace Fabric.Cluster;

/// <summary>Tracks consecutive failures, so that only the first one is logged.</summary>
internal sealed class FailureStreak
{
    private bool _isFailing;

    /// <summary>Records a failure, and returns whether it is the first since <see cref="Reset"/>.</summary>
    public bool RecordFailure()
    {
        var isFirst = !_isFailing;
        _isFailing = true;
        return isFirst;
    }

    public void Reset() => _isFailing = false;
}
