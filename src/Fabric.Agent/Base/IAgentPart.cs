using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Base;

/// <summary>A feature of the agent, or a part of one. It is made on the event loop once the journal is read, and runs there.</summary>
public interface IAgentPart
{
    /// <summary>Whether it begins at once. The others wait until the node has recovered, and what the state says of kernel and Open vSwitch is true.</summary>
    bool BeginsAtOnce => false;

    /// <summary>Whether the journal has what the part follows. After a lost journal, flows stay unchanged until all parts have synced.</summary>
    bool HasSynced => true;

    /// <summary>Reads what the node's state needs of it, before anything compares that with kernel and Open vSwitch.</summary>
    Task LoadAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Runs until cancelled. One that ends before ends the agent.</summary>
    Task RunAsync(CancellationToken cancellationToken);
}

/// <summary>How features register what the agent is to run.</summary>
public static class AgentPartRegistration
{
    /// <summary>Adds a part, which others can ask for by its type too.</summary>
    public static IServiceCollection AddPart<T>(this IServiceCollection services, Func<IServiceProvider, T> make)
        where T : class, IAgentPart => services.AddSingleton(make).AddSingleton<IAgentPart>(s => s.GetRequiredService<T>());

    /// <summary>Adds a part that is made from registered services alone.</summary>
    public static IServiceCollection AddPart<T>(this IServiceCollection services)
        where T : class, IAgentPart => services.AddPart(s => s.Make<T>());

    /// <summary>Makes an object from what is given, and from registered services for the rest of its constructor's parameters.</summary>
    public static T Make<T>(this IServiceProvider services, params object[] given) => ActivatorUtilities.CreateInstance<T>(services, given);
}
