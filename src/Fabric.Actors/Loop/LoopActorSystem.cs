using Akka.Actor;
using Akka.Configuration;
using Akka.Event;

namespace Fabric.Actors;

/// <summary>Starts actor systems that run on a single event loop and use its clock.</summary>
/// <remarks>So the simulation runs the same actors as production, in virtual time and in an order drawn from a seed.</remarks>
public static class LoopActorSystem
{
    // Akka instantiates the scheduler and the logger by reflection with fixed arguments, so their constructors get their dependencies from here.
    [ThreadStatic]
    private static (SynchronizationContext Loop, TimeProvider Time, Action<LogEvent> Log)? t_ambient;

    // Akka's own configuration is merged into one tree with ours: an actor system looks up many settings, and each lookup through layers is slow.
    private static readonly Config s_config = ConfigurationFactory
        .FromResource("Fabric.Actors.Loop.fabric.conf", typeof(LoopActorSystem).Assembly)
        .WithFallback(Akka.Persistence.Persistence.DefaultConfig())
        .WithFallback(ConfigurationFactory.Default())
        .Root.ToConfig();

    internal static (SynchronizationContext Loop, TimeProvider Time) Ambient => (Current.Loop, Current.Time);

    internal static Action<LogEvent> Log => Current.Log;

    private static (SynchronizationContext Loop, TimeProvider Time, Action<LogEvent> Log) Current => t_ambient
        ?? throw new InvalidOperationException($"an actor system with this configuration must be created by {nameof(LoopActorSystem)}");

    /// <summary>Must be called on the loop.</summary>
    internal static ActorSystem Start(string name, SynchronizationContext loop, TimeProvider time, Action<LogEvent> log) =>
        Create(loop, time, log, () => ActorSystem.Create(name, s_config));

    /// <summary>Creates a system whose own configuration names <see cref="LoopScheduler"/> or <see cref="LoopDispatcherConfigurator"/>.</summary>
    /// <param name="create">Creates the system on the calling thread.</param>
    public static ActorSystem Create(SynchronizationContext loop, TimeProvider time, Action<LogEvent> log, Func<ActorSystem> create)
    {
        t_ambient = (loop, time, log);
        try
        {
            return create();
        }
        finally
        {
            t_ambient = null;
        }
    }
}
