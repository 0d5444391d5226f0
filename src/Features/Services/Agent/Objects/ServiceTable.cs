using System.Collections.Immutable;

namespace Fabric.Services.Agent;

/// <summary>Computes a node's frontends (one per Service port and IP family) from Services and EndpointSlices. Not thread-safe; does no I/O.</summary>
/// <remarks>
/// Set all Services and EndpointSlices before the first <see cref="Update"/>, which would remove any that are missing. After that, its cost is proportional to
/// the number of changed Services.
/// </remarks>
public sealed class ServiceTable
{
    private readonly Dictionary<(string Namespace, string Name), ServiceEntry> _services = [];
    private readonly Dictionary<(string Namespace, string Slice), string> _serviceOf = [];
    private readonly ServiceClaims _claims = new();
    private readonly HashSet<uint> _ids = [];
    private readonly Dictionary<string, EndpointBudget> _budgets = new(StringComparer.Ordinal);

    /// <summary>The Services that may differ from the state, in the order in which they changed.</summary>
    private readonly Queue<ServiceEntry> _changed = [];

    /// <summary>The object changes behind each of them.</summary>
    private readonly Dictionary<ServiceEntry, ImmutableArray<string>> _queued = [];

    private readonly SortedDictionary<string, ImmutableArray<ServiceProblem>> _problems = new(StringComparer.Ordinal);
    private uint _lastId;

    /// <summary>The object change that is being set. It may affect other Services too, which lose or gain an address.</summary>
    private string? _reason;

    /// <param name="state">The node's previous Service state. Its frontends keep their ids.</param>
    public ServiceTable(ServiceState state)
    {
        _lastId = state.LastId;
        foreach (var frontend in state.Frontends)
        {
            var service = GetOrAddEntry(frontend.Namespace, frontend.Name);
            service.Ids.Add((FrontendKey.Of(frontend), frontend.Id));
            _ids.Add(frontend.Id);
            MarkDirty(service);
        }
    }

    /// <summary>The problems of Services and their EndpointSlices, by <c>namespace/name</c> of the Service.</summary>
    public IReadOnlyDictionary<string, ImmutableArray<ServiceProblem>> Problems => _problems;

    /// <param name="definition">Null: it is gone, or nodes do not serve it.</param>
    /// <param name="reason">The change as a sentence, for the history.</param>
    public void SetService(string ns, string name, ServiceDefinition? definition, string? reason = null)
    {
        _reason = reason;
        var service = GetOrAddEntry(ns, name);
        Reclaim(service, () => service.Definition = definition);
        UpdateBudget(service);
    }

    /// <param name="definition">Null: it was deleted, or has no usable endpoint.</param>
    /// <param name="reason">The change as a sentence, for the history.</param>
    public void SetSlice(string ns, string slice, SliceDefinition? definition, string? reason = null)
    {
        _reason = reason;
        if (_serviceOf.Remove((ns, slice), out var before) && before != definition?.Service)
        {
            var old = GetOrAddEntry(ns, before);
            SetSlices(old, old.Slices.Remove(slice));
        }
        if (definition is null)
            return;
        _serviceOf[(ns, slice)] = definition.Service;
        var service = GetOrAddEntry(ns, definition.Service);
        SetSlices(service, service.Slices.SetItem(slice, definition));
    }

    /// <summary>Whether <see cref="Update"/> has something to do.</summary>
    public bool HasChanged => _changed.Count > 0;

    /// <summary>The number of Services that wait for <see cref="Update"/>.</summary>
    public int ChangedCount => _changed.Count;

    /// <summary>Brings the node's state up to date.</summary>
    /// <param name="state">The state that the last call returned.</param>
    /// <param name="maxServices">The maximum number of Services to process, because the event loop has other work too. The rest wait for the next call.</param>
    /// <param name="causes">Receives the object changes behind each frontend that is added, changed or removed.</param>
    /// <returns>The same state if nothing differs.</returns>
    public ServiceState Update(ServiceState state, int maxServices = int.MaxValue, FrontendCauses? causes = null)
    {
        var (changed, removed) = (ImmutableArray.CreateBuilder<ServiceFrontend>(), ImmutableArray.CreateBuilder<uint>());
        while (maxServices-- > 0 && _changed.TryDequeue(out var service))
        {
            _queued.Remove(service, out var reasons);
            var wanted = service.Frontends(_claims, MaxEndpointsOf(service)).ToDictionary(FrontendKey.Of);
            foreach (var stale in service.Ids.Where(assigned => !wanted.ContainsKey(assigned.Key)).ToList())
            {
                service.Ids.Remove(stale);
                _ids.Remove(stale.Id);
                removed.Add(stale.Id);
                causes?.Add(stale.Id, reasons);
            }
            foreach (var (key, frontend) in wanted)
            {
                var id = service.Ids.Find(assigned => assigned.Key == key).Id;
                if (id == 0)
                    service.Ids.Add((key, id = NextId()));
                var updated = frontend with { Id = id };
                if (updated.Equals(state.Find(id)))
                    continue;
                changed.Add(updated);
                causes?.Add(id, reasons);
            }
            FinishUpdate(service);
        }
        return state.With(changed.DrainToImmutable(), removed.DrainToImmutable());
    }

    private void SetSlices(ServiceEntry service, ImmutableSortedDictionary<string, SliceDefinition> slices)
    {
        // Only this Service's claims depend on its endpoints.
        if (service.IsApiServer)
            Reclaim(service, () => service.Slices = slices);
        else
            service.Slices = slices;
        MarkDirty(service);
        UpdateBudget(service);
    }

    private void UpdateBudget(ServiceEntry service)
    {
        var before = MaxEndpointsOf(service);
        if (!_budgets.TryGetValue(service.Namespace, out var budget))
            _budgets[service.Namespace] = budget = new EndpointBudget();
        budget.Update(service);
        if (budget.Services.Count == 0)
            _budgets.Remove(service.Namespace);
        if (budget.PerPort == before)
            return;
        foreach (var neighbor in budget.Services.OrderBy(entry => entry.Name, StringComparer.Ordinal))
            MarkDirty(neighbor);
    }

    private int MaxEndpointsOf(ServiceEntry service) => _budgets.GetValueOrDefault(service.Namespace)?.PerPort ?? ServiceFrontend.MaxEndpoints;

    /// <summary>Applies a change that may alter the addresses and ports that a Service claims.</summary>
    private void Reclaim(ServiceEntry service, Action change)
    {
        foreach (var claim in service.Claims)
            _claims.Release(claim, service, MarkDirty);
        change();
        foreach (var claim in service.Claims)
            _claims.Claim(claim, service, MarkDirty);
        MarkDirty(service);
    }

    private void FinishUpdate(ServiceEntry service)
    {
        ImmutableArray<ServiceProblem> problems = [.. service.Problems(_claims, MaxEndpointsOf(service)).Take(ServiceObjectReader.MaxProblems)];
        if (problems.IsEmpty)
            _problems.Remove(service.ToString());
        else
            _problems[service.ToString()] = problems;
        if (service.IsEmpty)
            _services.Remove((service.Namespace, service.Name));
    }

    private uint NextId()
    {
        do
            _lastId = _lastId == ServiceFrontend.MaxId ? 1 : _lastId + 1;
        while (!_ids.Add(_lastId));
        return _lastId;
    }

    private ServiceEntry GetOrAddEntry(string ns, string name)
    {
        if (!_services.TryGetValue((ns, name), out var entry))
            _services[(ns, name)] = entry = new ServiceEntry(ns, name);
        return entry;
    }

    private void MarkDirty(ServiceEntry service)
    {
        if (_queued.TryAdd(service, []))
            _changed.Enqueue(service);
        if (_reason is not null)
            _queued[service] = FrontendCauses.Merge(_queued[service], [_reason]);
    }
}
