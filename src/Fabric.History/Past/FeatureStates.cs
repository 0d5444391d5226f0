using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Reads a feature's part of a past state that is neither in the state's snapshots nor in a <see cref="FeatureJournal"/>.</summary>
public interface IStateLoader : IContribution
{
    Task<IStateSlice> LoadAsync(NodeHistory history, Moment moment, CancellationToken cancellationToken);
}

/// <summary>Adds the state that features store elsewhere to a state rebuilt from the node journal.</summary>
public static class FeatureStates
{
    /// <summary>Loads every feature's state. A feature's state stays empty if its journal has dropped the required events.</summary>
    /// <exception cref="JournalException">A journal is damaged.</exception>
    public static async Task<PastState> LoadAllAsync(NodeHistory history, PastState past, CancellationToken cancellationToken)
    {
        foreach (var journal in FeatureJournal.All.Where(journal => journal.IsPartOfState))
        {
            await using var featureHistory = await journal.OpenSiblingAsync(history.Path, cancellationToken);
            if (featureHistory is not null
                && await journal.StateAtAsync(featureHistory, FeatureJournal.QueryTime(history, past.Moment.Time), cancellationToken) is { } slice)
                past = past with { State = past.State.With(slice.State), StopReason = past.StopReason ?? slice.StopReason };
        }
        return await LoadAsync(history, past, cancellationToken);
    }

    internal static async Task<PastState> LoadAsync(NodeHistory history, PastState past, CancellationToken cancellationToken)
    {
        foreach (var loader in InstalledFeatures.Of<IStateLoader>())
            past = past with { State = past.State.With(await loader.LoadAsync(history, past.Moment, cancellationToken)) };
        return past;
    }
}
