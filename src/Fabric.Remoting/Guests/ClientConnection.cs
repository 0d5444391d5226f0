using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>Keeps an agent without a seat connected to a member, so that the cluster hears of it.</summary>
internal sealed class ClientConnection(ActorSystem system, string node, ClientObservations sightings, TimeProvider time)
{
    private static readonly TimeSpan AskEvery = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan AnsweredWithin = TimeSpan.FromSeconds(4);

    /// <param name="members">Some members' addresses, as last read.</param>
    public async Task RunAsync(Func<ImmutableArray<Address>> members, CancellationToken cancellationToken)
    {
        try
        {
            while (!cancellationToken.IsCancellationRequested)
            {
                if (members() is { IsEmpty: false } contacts)
                    await StayAsync(contacts, cancellationToken);
                await Quiet.Delay(AskEvery, time, cancellationToken);
            }
        }
        finally
        {
            sightings.IsAttended = false;
        }
    }

    /// <summary>Returns when no member answers any more: those that are known now may be others.</summary>
    private async Task StayAsync(ImmutableArray<Address> contacts, CancellationToken cancellationToken)
    {
        var settings = ClusterClientSettings.Create(system)
            .WithInitialContacts([.. contacts.Select(c => new RootActorPath(c) / "system" / "receptionist")]);
        // Members know a guest by its client's name.
        var client = system.ActorOf(ClusterClient.Props(settings), node);
        try
        {
            do
            {
                sightings.IsAttended = await IsAnsweredAsync(client, cancellationToken);
                await Quiet.Delay(AskEvery, time, cancellationToken);
            }
            while (sightings.IsAttended && !cancellationToken.IsCancellationRequested);
        }
        finally
        {
            await StopAsync(client);
        }
    }

    /// <summary>Its name is free only when it has ended.</summary>
    private static async Task StopAsync(IActorRef client)
    {
        try
        {
            await client.GracefulStop(AnsweredWithin);
        }
        catch (TaskCanceledException)
        {
            // The actor system has ended with it, and the next one has free names.
        }
    }

    private static async Task<bool> IsAnsweredAsync(IActorRef client, CancellationToken cancellationToken)
    {
        try
        {
            await client.Ask<ActorIdentity>(
                new ClusterClient.Send($"/user/{GuestsActor.Name}", new Identify(null), localAffinity: true), AnsweredWithin, cancellationToken);
            return true;
        }
        catch (Exception e) when (e is AskTimeoutException or OperationCanceledException)
        {
            return false;
        }
    }
}
