using Fabric.Diagnosis;

namespace Fabric.WhatIf.Agent;

/// <summary>Words a failure that ends with the rollout. Its remedy is an order of steps, because the end state is right.</summary>
internal static class RolloutAdvice
{
    public static Prediction Of(Prediction prediction, PodForecast forecast)
    {
        var former = prediction.Before.Server?.Pod;
        var restarts = prediction.Leg.Failure!.Cause == Cause.NoEndpoint && former is not null
            && forecast.HasDowntime(former) && !forecast.IsEvicted(former) && !forecast.HasNewSelector(former);
        var (reason, remedy) = prediction.Leg.Failure.Cause switch
        {
            Cause.NoEndpoint when former is not null && forecast.IsEvicted(former) =>
                ($"no endpoint is left until the pods of {former.Workload} run on another node", "run a ready replica on another node first"),
            Cause.NoEndpoint when former is not null && forecast.HasNewSelector(former) =>
                ($"no endpoint is left while {former.Workload} is deleted and created again, because its selector is immutable",
                    "keep the selector, or add a workload of another name first and delete this one later"),
            _ when restarts => OfRestart(prediction, former!),
            Cause.NoEndpoint when former is not null && forecast.During(former) is null =>
                ($"no endpoint is left between the deletion of {former.Workload} and the first ready new pod", "delete it in a later step"),
            Cause.NoEndpoint => (prediction.Reason, "change the pods first, so that both versions of the Service match them, and the Service later"),
            Cause.Policy => (prediction.Reason, $"allow the old and the new pods until all are replaced: {prediction.Remedy}"),
            Cause.NoListener or Cause.WrongPort when prediction.Leg.Server is not null =>
                (prediction.Reason, "use a named targetPort, which follows each pod's own port"),
            _ => (prediction.Reason, prediction.Remedy),
        };
        return prediction with
        {
            Effect = prediction.Effect == Effect.Break ? Effect.Rollout : prediction.Effect, Reason = $"during the rollout, {reason}", Remedy = remedy,
            Recurs = restarts,
        };
    }

    public static Prediction OfHook(Prediction prediction) => prediction with
    {
        Effect = prediction.Effect == Effect.Break ? Effect.Rollout : prediction.Effect,
        Reason = $"the hook runs before the other objects are applied, and {prediction.Reason}",
        Remedy = $"in an earlier release, or in a hook, {prediction.Remedy}",
    };

    /// <summary>More replicas are no remedy for a StatefulSet, such as a database: they would be servers of their own.</summary>
    private static (string Reason, string Remedy) OfRestart(Prediction prediction, Pod former)
    {
        var lack = prediction.Request.Frontend is null ? prediction.Reason : "no endpoint is left";
        return former.ControllerKind == EvaluatedKind.StatefulSet
            ? ($"{lack} while the only pod of {former.Workload} restarts", "let the clients retry")
            : ($"{lack} while the pods of {former.Workload} restart", "use a rolling update with more replicas than maxUnavailable");
    }
}
