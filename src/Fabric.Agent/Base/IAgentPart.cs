using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Base;

/// <summary>A feature of the agent, or a part of one. It is created on the event loop once the journal is read, and runs there.</summary>
public interface IAgentPart
{
    /// <summary>Whether the part starts at once. Other parts wait until the node has recovered and the kernel and Open vSwitch match its state.</summary>
    bool StartsBeforeRecovery => false;

    /// <summary>
    /// Whether the node's state has the objects that the part watches. After a lost journal, the flows of running pods stay unchanged until all parts
    /// have synced.
    /// </summary>
    bool HasSynced => true;

    /// <summary>Loads the part's share of the node's state, before the state is compared with the kernel and Open vSwitch.</summary>
    Task LoadAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Runs until cancelled. A part that ends earlier stops the agent.</summary>
    Task RunAsync(CancellationToken cancellationToken);

    /// <summary>Finishes what other nodes would otherwise wait for. Called when a shutdown is requested, while all parts still run.</summary>
    Task PrepareStopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

/// <summary>Registers the parts that the agent runs.</summary>
public static class AgentPartRegistration
{
    /// <summary>Tells the native compiler to keep what reflection needs of a part.</summary>
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors;

    /// <summary>Adds a part that can also be resolved by its own type.</summary>
    public static IServiceCollection AddPart<T>(this IServiceCollection services, Func<IServiceProvider, T> factory)
        where T : class, IAgentPart => services.AddSingleton(factory).AddSingleton<IAgentPart>(s => s.GetRequiredService<T>());

    /// <summary>Adds a part that is created from registered services alone.</summary>
    public static IServiceCollection AddPart<[DynamicallyAccessedMembers(Constructors)] T>(this IServiceCollection services)
        where T : class, IAgentPart => services.AddPart(s => s.Create<T>());

    /// <summary>Creates an object from the given arguments. The remaining constructor parameters come from registered services.</summary>
    public static T Create<[DynamicallyAccessedMembers(Constructors)] T>(this IServiceProvider services, params object[] arguments) =>
        ActivatorUtilities.CreateInstance<T>(services, arguments);

    public static ILogger<T> GetLogger<T>(this IServiceProvider services) => services.GetRequiredService<ILogger<T>>();
}
