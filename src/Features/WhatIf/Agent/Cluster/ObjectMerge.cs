using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fabric.WhatIf.Agent;

/// <summary>Computes the object that the API server would store after kubectl apply or helm upgrade.</summary>
internal static class ObjectMerge
{
    private static readonly string[] s_allocatedServiceFields = ["clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"];

    /// <summary>The lists whose items kubectl and Helm merge by a key. They replace all others, and every list of a policy.</summary>
    private static readonly Dictionary<string, string> s_serviceKeys = new() { ["ports"] = "port" },
        s_workloadKeys = new() { ["containers"] = "name", ["initContainers"] = "name", ["ports"] = "containerPort" };

    /// <summary>A three-way merge: a field that the previous manifest had and the new one lacks is removed, and other managers' fields stay.</summary>
    /// <param name="previous">If null, the manifest replaces the spec, and other labels and annotations of the object stay.</param>
    public static JsonObject Apply(EvaluatedKind kind, JsonElement? live, JsonElement? previous, JsonElement manifest)
    {
        var (current, wanted) = (live is { } json ? JsonObject.Create(json)! : [], JsonObject.Create(manifest)!.DeepClone().AsObject());
        // The server ignores both in a manifest, which has them if it was exported.
        wanted.Remove("status");
        (wanted["metadata"] as JsonObject)?.Remove("creationTimestamp");
        var owned = previous is { } known ? JsonObject.Create(known)!.DeepClone().AsObject() : OwnedFieldsOf(current);
        owned.Remove("status");
        (owned["metadata"] as JsonObject)?.Remove("creationTimestamp");
        var keys = kind.Role switch { KindRole.Service => s_serviceKeys, KindRole.Workload => s_workloadKeys, _ => [] };
        var merged = Merge(current, owned, wanted, keys)!.AsObject();
        if (kind.Role == KindRole.Service && merged["spec"] is JsonObject spec && current["spec"] is JsonObject currentSpec)
            KeepAllocated(spec, currentSpec);
        return WithDefaults(kind, merged);
    }

    /// <summary>Sets the defaults that the API server sets, so that two versions differ only where they mean something else.</summary>
    public static JsonObject WithDefaults(EvaluatedKind kind, JsonObject json)
    {
        if (json["metadata"] is JsonObject metadata)
        {
            metadata.Remove("namespace");
            foreach (var name in (string[])["labels", "annotations"])
                metadata[name] ??= new JsonObject();
        }
        if (kind.Name is "NetworkPolicy" or "MultiNetworkPolicy" && json["spec"] is JsonObject policy)
            SetPolicyDefaults(policy);
        if (kind.Role == KindRole.Service && json["spec"] is JsonObject service)
            SetServiceDefaults(service);
        if (kind.Name == EvaluatedKind.Deployment && json["spec"] is JsonObject deployment)
            SetStrategyDefaults((deployment["strategy"] ??= new JsonObject()).AsObject());
        if (kind.Name is EvaluatedKind.Deployment or EvaluatedKind.StatefulSet or EvaluatedKind.ReplicaSet && json["spec"] is JsonObject scaled)
            scaled["replicas"] ??= 1;
        if (kind.Role == KindRole.Workload)
            RemoveDefaultAccount(kind.TemplatePath.Append("spec").Aggregate<string, JsonObject?>(json, (parent, name) => parent?[name] as JsonObject));
        SetPortDefaults(json);
        return json;
    }

    /// <summary>Without a previous manifest, the whole spec counts as its fields, except the replicas, which an autoscaler may own.</summary>
    private static JsonObject OwnedFieldsOf(JsonObject live)
    {
        var owned = live.DeepClone().AsObject();
        owned.Remove("metadata");
        (owned["spec"] as JsonObject)?.Remove("replicas");
        return owned;
    }

    private static JsonNode? Merge(JsonNode? live, JsonNode? owned, JsonNode? wanted, Dictionary<string, string> keys)
    {
        if (live is not JsonObject liveFields || wanted is not (JsonObject or null))
            return wanted?.DeepClone() ?? (owned is null ? live?.DeepClone() : null);
        var (ownedFields, wantedFields, merged) = (owned as JsonObject ?? [], wanted as JsonObject ?? [], new JsonObject());
        foreach (var name in wantedFields.Concat(liveFields).Select(field => field.Key).Distinct())
        {
            var value = keys.TryGetValue(name, out var key) && (liveFields[name], wantedFields[name]) is (JsonArray liveItems, JsonArray wantedItems)
                ? MergeByKey(liveItems, ownedFields[name] as JsonArray ?? [], wantedItems, key, keys)
                : Merge(liveFields[name], ownedFields[name], wantedFields[name], keys);
            if (value is not null)
                merged[name] = value;
        }
        return wanted is null && owned is not null && merged.Count == 0 ? null : merged;
    }

    /// <summary>Items that others have added stay. The tools disagree about a repeated key, which <see cref="ApplyDoubts"/> reports.</summary>
    private static JsonNode MergeByKey(JsonArray live, JsonArray owned, JsonArray wanted, string key, Dictionary<string, string> keys)
    {
        if (new[] { live, owned, wanted }.Any(items => items.Any(item => item is not JsonObject) || items.DistinctBy(KeyOf).Count() < items.Count))
            return wanted.DeepClone();
        var (liveItems, ownedItems, wantedItems) = (live.ToDictionary(KeyOf), owned.ToDictionary(KeyOf), wanted.ToDictionary(KeyOf));
        string[] kept = [.. wanted.Select(KeyOf).Union(live.Select(KeyOf).Except(ownedItems.Keys))];
        // The order has no effect, and must not look like a change.
        var ordered = kept.Length == live.Count && kept.All(liveItems.ContainsKey) ? live.Select(KeyOf) : kept;
        return new JsonArray([.. ordered.Select(MergeItem)]);

        JsonNode? MergeItem(string name) =>
            Merge(liveItems.GetValueOrDefault(name), ownedItems.GetValueOrDefault(name), wantedItems.GetValueOrDefault(name), keys);

        string KeyOf(JsonNode? item) => $"{item![key]}";
    }

    /// <summary>The server keeps the addresses of a Service, and each node port whose port keeps its name.</summary>
    private static void KeepAllocated(JsonObject spec, JsonObject live)
    {
        foreach (var name in s_allocatedServiceFields.Where(name => live[name] is not null && $"{spec[name]}" is ""))
            spec[name] = live[name]!.DeepClone();
        foreach (var port in PortsOf(spec).Where(port => $"{port["nodePort"]}" is "" or "0"))
        {
            // kubectl merges ports by their number, and the server by their name.
            var old = PortsOf(live).FirstOrDefault(other => $"{other["port"]}" == $"{port["port"]}")
                ?? PortsOf(live).FirstOrDefault(other => $"{other["name"]}" == $"{port["name"]}");
            port.Remove("nodePort");
            if (old?["nodePort"] is { } allocated)
                port["nodePort"] = allocated.DeepClone();
        }
    }

    private static void SetServiceDefaults(JsonObject spec)
    {
        spec["type"] = $"{spec["type"]}" is { Length: > 0 } type ? type : "ClusterIP";
        spec["publishNotReadyAddresses"] ??= false;
        spec["sessionAffinity"] = $"{spec["sessionAffinity"]}" is { Length: > 0 } affinity ? affinity : "None";
        foreach (var policy in (string[])["internalTrafficPolicy", "externalTrafficPolicy"])
            spec[policy] = $"{spec[policy]}" is "Local" ? "Local" : "Cluster";
        foreach (var port in PortsOf(spec))
        {
            port["targetPort"] = $"{port["targetPort"]}" is "" or "0" ? port["port"]?.DeepClone() : port["targetPort"]!.DeepClone();
            if ($"{spec["type"]}" is not ("NodePort" or "LoadBalancer"))
                port.Remove("nodePort");
        }
        foreach (var (name, _) in spec.Where(field => field.Value is JsonArray { Count: 0 } or JsonObject { Count: 0 } || $"{field.Value}" is "").ToList())
            spec.Remove(name);
    }

    private static void SetStrategyDefaults(JsonObject strategy)
    {
        if ($"{strategy["type"] ??= "RollingUpdate"}" != "RollingUpdate")
        {
            strategy.Remove("rollingUpdate");
            return;
        }
        foreach (var limit in (string[])["maxSurge", "maxUnavailable"])
            (strategy["rollingUpdate"] ??= new JsonObject())[limit] ??= "25%";
    }

    /// <summary>The server sets it in a Pod, but not in a template.</summary>
    private static void RemoveDefaultAccount(JsonObject? podSpec)
    {
        if ($"{podSpec?["serviceAccountName"]}" is "" or PodFactory.DefaultAccount)
            podSpec?.Remove("serviceAccountName");
    }

    private static void SetPolicyDefaults(JsonObject spec)
    {
        foreach (var name in (string[])["ingress", "egress", "policyTypes"])
        {
            if (spec[name] is JsonArray { Count: 0 })
                spec.Remove(name);
        }
        spec["podSelector"] ??= new JsonObject();
        spec["policyTypes"] ??= spec["egress"] is null ? new JsonArray("Ingress") : new JsonArray("Ingress", "Egress");
    }

    private static void SetPortDefaults(JsonNode? json)
    {
        foreach (var port in PortsOf(json as JsonObject).Where(port => $"{port["protocol"]}" is ""))
            port["protocol"] = "TCP";
        foreach (var child in json as JsonArray ?? (json as JsonObject)?.Select(field => field.Value) ?? [])
            SetPortDefaults(child);
    }

    private static IEnumerable<JsonObject> PortsOf(JsonObject? parent) => (parent?["ports"] as JsonArray ?? []).OfType<JsonObject>();
}
