using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A change of the part of the node's state that a feature owns.</summary>
public abstract record FeatureEvent : IObservedEvent
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public PersistenceId Source { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long SequenceNr { get; init; }

    string IObservedEvent.Description => Summarize();

    public string Describe() => $"{Source} #{SequenceNr}: {Summarize()}";

    /// <inheritdoc cref="IObservedEvent.Description"/>
    public abstract string Summarize();

    /// <summary>Lists the first few items, because one event may have hundreds.</summary>
    protected static string JoinTruncated<T>(IReadOnlyCollection<T> items, string separator)
    {
        const int MaxListed = 5;
        return string.Join(separator, items.Take(MaxListed)) + (items.Count > MaxListed ? $" and {items.Count - MaxListed} more" : "");
    }
}
