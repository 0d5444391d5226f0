using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.WhatIf.Agent;

/// <summary>Guesses which added workloads take over a client's connections, although they have another name and other labels.</summary>
internal sealed class LikelySuccessors(Scenario scenario, Stages stages)
{
    private readonly ILookup<string, Pod> _added = stages.Added.Where(pod => scenario.Changes[pod.Owner!].Before is null).ToLookup(pod => pod.Namespace);

    /// <summary>For a deleted workload, those with its images. For it and for a finished Job, also those with its name but another revision.</summary>
    public Pod[] Of(Pod client)
    {
        if (!_added.Contains(client.Namespace) || stages.After.VersionOf(client) is not (null or { Origin: PodOrigin.Gone }))
            return [];
        var (stem, images) = (StemOf(client), ImagesOf(client));
        return [.. _added[client.Namespace].Where(pod => StemOf(pod) == stem || images.Count > 0 && images.SetEquals(ImagesOf(pod)))];
    }

    /// <summary>A workload's name without its revisions and hashes: <c>migrate</c> for <c>migrate-12</c>.</summary>
    private static string StemOf(Pod pod) =>
        string.Join('-', pod.Workload.Split('/')[1].Split('-').Where((part, index) => index == 0 || !part.Any(char.IsAsciiDigit)));

    /// <summary>The names of the images of an added or deleted workload, without their registries, tags and digests.</summary>
    private HashSet<string> ImagesOf(Pod pod)
    {
        var change = pod.Owner is null ? null : scenario.Changes.GetValueOrDefault(pod.Owner);
        if ((change?.After ?? change?.Before)?.At([.. change!.Kind.TemplatePath, "spec", "containers"]) is not { ValueKind: JsonValueKind.Array } containers)
            return [];
        return [.. containers.EnumerateArray().Select(container => container.TextAt("image")?.Split('@')[0].Split('/')[^1].Split(':')[0]).OfType<string>()];
    }
}
