using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Carries out <see cref="Effect.CallDriver"/>. It never blocks and never throws; the outcome goes back as a command.</summary>
public interface IDriver
{
    void Start(DriverRequest request);
}

/// <summary>A driver call, the entity that gets the outcome, and the call's cause.</summary>
/// <param name="Ordering">The causing event's position in the node journal. The desired state is valid once it includes that event.</param>
public sealed record DriverRequest(PersistenceId From, IDriverCall Call, CorrelationId Correlation, Causation? Causation, long Ordering);
