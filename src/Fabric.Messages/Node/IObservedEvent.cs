namespace Fabric.Messages;

/// <summary>An external change that a node has observed. The stream <c>observed/SOURCE</c> has each one at most once, in order.</summary>
public interface IObservedEvent : IEvent
{
    /// <summary>The origin of the change, such as a cluster stream, the Akka cluster or the network policies.</summary>
    PersistenceId Source { get; }

    /// <summary>The sequence number within the source. The highest one marks how far the source has been read.</summary>
    long SequenceNr { get; }

    /// <summary>Describes the event without naming its source.</summary>
    string Description { get; }
}
