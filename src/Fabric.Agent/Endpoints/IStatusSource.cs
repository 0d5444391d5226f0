using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Endpoints;

/// <summary>Contributes conditions to <c>fabric status</c> or to the node's NodeNetwork custom resource.</summary>
public interface IStatusSource
{
    /// <summary>Adds the source's conditions. Called on the event loop, which it blocks until it returns.</summary>
    AgentStatus AddTo(AgentStatus status);
}

/// <summary>Registers a feature's status source.</summary>
public static class StatusSourceRegistration
{
    /// <typeparam name="T">The source, which the caller must register as a service separately.</typeparam>
    public static IServiceCollection AddStatus<T>(this IServiceCollection services)
        where T : class, IStatusSource => services.AddSingleton<IStatusSource>(s => s.GetRequiredService<T>());
}
