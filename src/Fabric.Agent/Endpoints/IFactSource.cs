using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Endpoints;

/// <summary>Contributes conditions to <c>fabric status</c> or to the node's NodeNetwork.</summary>
public interface IFactSource
{
    /// <summary>Adds what it knows. Called on the event loop, which waits meanwhile.</summary>
    NodeFacts AddTo(NodeFacts facts);
}

/// <summary>How a feature registers that it has something to say.</summary>
public static class FactSourceRegistration
{
    /// <typeparam name="T">Registered as a service of its own.</typeparam>
    public static IServiceCollection AddFacts<T>(this IServiceCollection services)
        where T : class, IFactSource => services.AddSingleton<IFactSource>(s => s.GetRequiredService<T>());
}
