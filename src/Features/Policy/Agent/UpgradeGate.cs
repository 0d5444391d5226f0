using Fabric.Actors;

namespace Fabric.Policy.Agent;

/// <summary>Keeps IP blocks' exceptions in the form that the last release reads, until the upgrade is finalized.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="journalLevel">The format level of this node's journal.</param>
/// <param name="onFormatChanged">Receives false before the first policy whose exceptions the journal can't list yet, and true once it can.</param>
internal sealed class UpgradeGate(Func<int> journalLevel, Action<bool> onFormatChanged, TimeProvider time)
{
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _wake = new();
    private bool _isWaiting;

    private bool IsFinal => journalLevel() >= PolicyFeature.ExceptionLevel;

    /// <summary>Called before a new or changed policy takes effect.</summary>
    public void Check(PolicyDefinition policy)
    {
        if (_isWaiting || IsFinal || !policy.Rules.Any(HasExceptions))
            return;
        _isWaiting = true;
        _wake.Raise();
        onFormatChanged(false);

        static bool HasExceptions(RuleDefinition rule) => rule.Peers is { } peers && peers.Blocks.Concat(peers.Outside).Any(block => !block.Except.IsEmpty);
    }

    public void Recheck()
    {
        if (!_isWaiting || !IsFinal)
            return;
        _isWaiting = false;
        onFormatChanged(true);
    }

    /// <summary>Polls while it waits, because a new level is not an event of the journal.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await (_isWaiting ? Task.Delay(s_pollInterval, time, cancellationToken) : _wake.NextAsync(cancellationToken));
            Recheck();
        }
    }
}
